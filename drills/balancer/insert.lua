-- sysbench's oltp_insert with an explicit COMMIT: the server's owner may have turned autocommit off.
require("oltp_insert")

local insert = event

function event()
   con:query("BEGIN")
   insert()
   con:query("COMMIT")
end
