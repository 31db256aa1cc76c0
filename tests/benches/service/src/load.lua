-- The requests of wrk. The argument is the name of the load.
local load
local headers = { ["content-type"] = "application/json" }

function init(arguments)
  load = arguments[1]
end

function request()
  if load == "patches" then
    local body = '{"title":"Emma","price":' .. math.random(1000000) .. '}'
    return wrk.format("PATCH", "/books/" .. math.random(9000), headers, body)
  elseif load == "writes" or load == "mixed" and math.random(10) == 1 then
    return wrk.format("POST", "/books", headers, '{"title":"Persuasion","price":1250}')
  elseif load == "orders" then
    local body = '{"customer":' .. math.random(1000) .. ',"total":1250}'
    return wrk.format("POST", "/purchases", headers, body)
  elseif load == "articles" then
    return wrk.format("GET", "/articles?offset=" .. 20 * math.random(0, 4))
  elseif load == "list" then
    return wrk.format("GET", "/purchases?after=" .. math.random(9000))
  elseif load == "page" then
    return wrk.format("GET", "/books?after=" .. math.random(9000))
  end
  return wrk.format("GET", "/books/" .. math.random(9000))
end

function done(summary, latency)
  local errors = summary.errors
  local failed = errors.connect + errors.read + errors.write + errors.status + errors.timeout
  print("figures", summary.requests, summary.duration, latency:percentile(99), failed)
end
