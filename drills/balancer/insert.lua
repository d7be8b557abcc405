-- sysbench's oltp_insert, with two changes. It commits explicitly, because the server may have autocommit off. And it
-- reconnects by itself, because sysbench 1.0's own reconnect crashes with the MariaDB client library.
require("oltp_insert")

local ffi = require("ffi")
ffi.cdef("int usleep(unsigned int microseconds);")

local insert = event

local function transaction()
   con:query("BEGIN")
   insert()
   con:query("COMMIT")
end

local function connect()
   con = drv:connect()
end

-- An event ends only with a commit, so sysbench's count of transactions is that of acknowledged rows.
function event()
   while not pcall(transaction) do
      con:disconnect()
      while not pcall(connect) do
         ffi.C.usleep(50000)
      end
      print("reconnected")
   end
end
