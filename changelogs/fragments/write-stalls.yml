---
major_changes:
  - >-
    The manager moves a running primary on which clients cannot commit for ``mysql_ha_max_write_stall``, whatever the cause, with
    the new verdict ``writes_stalled``. This is on by default, at 10 s; 0 turns it off.
minor_changes:
  - >-
    ``mysql-ha failover``, ``mysql_ha_replace_primary`` and the option ``replace_primary`` of ``mysql_failover`` replace a running
    primary, with the full proof. The history shows the command with the trigger ``failover``.
  - The manager no longer gives up after five failed attempts, and a failed failover needs no acknowledgement before the next one.
  - A failover prefers a replica whose keeper works, and does not wait for a stalled replica that the quorum does not need.
  - The manager fences an old primary whose keeper is not running.
bugfixes:
  - Convergence is no longer refused by its own lock after a member's address has changed from a host name to its IP address.
  - The status is no longer healthy while the primary refuses connections, an account has reached a limit or has an expired password,
    or a proxy cannot reach the primary.
  - The status names the observed cause of blocked commits and one command, instead of a list of possible causes.
  - A hung or full disk under the manager's history or journals no longer stops failure detection and failover.
