---
# Three worked examples of business assertions. docs/consistency-assertions.md explains every key.
#
# To try them, load examples.sql into a scratch server, or into a primary that has replicas. Its rows pass every
# assertion. Each assertion below names a statement that makes it fail.

# 1. Each day's debits equal its credits.
#
# The SELECT sums each day, and HAVING keeps the days that do not balance. There should be none, so the expectation is
# zero_rows, checked separately on the primary and on each replica. amount is DECIMAL, so its sums are exact.
#
# Broken by: DELETE FROM shop.ledger WHERE id = 2;
- name: ledger balances on every day
  sql: |
    SELECT DATE(booked_at) AS day,
           SUM(IF(side = 'debit', amount, 0)) AS debit,
           SUM(IF(side = 'credit', amount, 0)) AS credit
    FROM shop.ledger
    GROUP BY DATE(booked_at)
    HAVING debit <> credit
  expect: zero_rows
  severity: critical
  timeout: 60

# The same days, compared between primary and replica. This also finds a pair of bookings that is missing on a replica,
# which leaves the day balanced there. Only past days are compared: today's sums change with every booking, and a result
# that keeps changing gets the verdict "unstable".
#
# Broken by, on a replica: DELETE FROM shop.ledger WHERE id IN (1, 2);
- name: ledger has the same sums on both sides
  sql: |
    SELECT DATE(booked_at) AS day, side, COUNT(*) AS bookings, SUM(amount) AS total
    FROM shop.ledger
    WHERE booked_at < CURDATE()
    GROUP BY DATE(booked_at), side
  expect: equal
  severity: critical
  timeout: 60
  max_rows: 10000

# 2. No account is below zero, unless it has a credit line.
#
# LIMIT is safe here: there is no need to list a thousand wrong accounts. (With expect: equal it would need ORDER BY.)
#
# Broken by: UPDATE shop.account SET balance = -1 WHERE id = 1;
- name: no negative balance
  sql: |
    SELECT id, balance, credit_line
    FROM shop.account
    WHERE balance < -credit_line
    LIMIT 100
  expect: zero_rows
  severity: critical
  max_rows: 100

# 3. The total of an order is the sum of its lines; an order without lines has the total 0.
#
# Broken by: UPDATE shop.orders SET total = total + 0.01 WHERE id = 1;
- name: order totals are the sums of their lines
  sql: |
    SELECT o.id, o.total, COALESCE(SUM(l.quantity * l.price), 0) AS lines_total
    FROM shop.orders AS o
    LEFT JOIN shop.order_line AS l ON l.order_id = o.id
    GROUP BY o.id, o.total
    HAVING o.total <> lines_total
  expect: zero_rows
  severity: critical
  timeout: 120

# The number of orders in each state may differ slightly while orders are processed, so warn from one percent. The state
# is a string, so it is the key that pairs the rows of the primary and the replica.
#
# Broken by, on a replica: DELETE FROM shop.orders WHERE state = 'paid';
- name: orders by state
  sql: SELECT state, COUNT(*) AS orders FROM shop.orders GROUP BY state
  expect: tolerance
  tolerance: 1%
  severity: warning
