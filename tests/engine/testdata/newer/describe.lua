-- Returns all that a server holds under KEYS[1] as one line. Redis, Valkey and Chainring run the same script.
local key = KEYS[1]

local function call(command, ...) return redis.call(command, key, ...) end

local function text(value)
  if type(value) == 'number' then return string.format('%.0f', value) end
  if type(value) ~= 'table' then return tostring(value) end
  local parts = {}
  for i, part in ipairs(value) do parts[i] = text(part) end
  return '[' .. table.concat(parts, ' ') .. ']'
end

local function by_name(list)
  local map = {}
  for i = 1, #list, 2 do map[list[i]] = list[i + 1] end
  return map
end

local function sorted(list)
  table.sort(list)
  return list
end

local function hash()
  local fields = {}
  for i, field in ipairs(sorted(call('HKEYS'))) do
    fields[i] = {field, call('HGET', field), call('HPEXPIRETIME', 'FIELDS', 1, field)[1]}
  end
  return fields
end

local function stream()
  local info = by_name(redis.call('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0))
  local parts = {info['last-generated-id'], info['max-deleted-entry-id'], info['entries-added'], info['entries']}
  for _, listed in ipairs(info['groups']) do
    local group = by_name(listed)
    table.insert(parts, {group['name'], group['last-delivered-id'], group['entries-read'], group['pending']})
    for _, consumer in ipairs(group['consumers']) do table.insert(parts, consumer) end
  end
  return parts
end

local contents = {
  string = function() return call('GET') end,
  list = function() return call('LRANGE', 0, -1) end,
  set = function() return sorted(call('SMEMBERS')) end,
  zset = function() return call('ZRANGE', 0, -1, 'WITHSCORES') end,
  hash = hash,
  stream = stream,
}
local kind = call('TYPE').ok
if not contents[kind] then return 'unsupported' end
return text({kind, call('PEXPIRETIME'), contents[kind]()})
