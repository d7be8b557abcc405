-- The sysbench workload that FULL_LOAD_SCRIPT names, with clients that follow a failover. They reconnect by themselves,
-- because sysbench 1.0's own reconnect crashes with the MariaDB client library.
require(os.getenv("FULL_LOAD_SCRIPT"))

local ffi = require("ffi")
ffi.cdef("int usleep(unsigned int microseconds);")

local connect, transaction = thread_init, event

function thread_init()
   connect()
   con:query("SET autocommit = 1")
end

function event()
   local committed, failure = pcall(transaction)
   while not committed do
      -- An error that sysbench ignores, such as a deadlock, is a table.
      if type(failure) ~= "table" then
         con:disconnect()
         repeat
            ffi.C.usleep(sysbench.rand.uniform(200000, 1000000))
         until pcall(thread_init)
      end
      committed, failure = pcall(transaction)
   end
end
