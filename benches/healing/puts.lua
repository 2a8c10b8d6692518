-- For wrk: puts 256 bytes to one of 10,000 keys. The last line has the requests, the failures and the seconds.
local value = string.rep("x", 256)

function request()
    return wrk.format("PUT", "/api/v1/kv/bench/" .. math.random(10000), nil, value)
end

function done(summary)
    local errors = summary.errors
    print(summary.requests, errors.status + errors.connect + errors.read + errors.write, summary.duration / 1e6)
end
