-- The commands with CMD_BUILTIN, composed of commands with one key. KEYS[1] is the command's name in
-- lower case, KEYS[2] the protocol version, and ARGV its arguments. After an error, the interpreter
-- undoes the changes. redis.tell is like redis.call, but ends the script with that reply. A result
-- of nil is a null array, and false a null string.

--- msetnx
if #ARGV % 2 == 1 then
  return redis.error_reply("ERR wrong number of arguments for 'msetnx' command")
end
for i = 1, #ARGV, 2 do
  if redis.call('EXISTS', ARGV[i]) == 1 then return 0 end
end
for i = 1, #ARGV, 2 do redis.call('SET', ARGV[i], ARGV[i + 1]) end
return 1

--- msetex
local keys, condition, expiry = tonumber(ARGV[1]:match('^[1-9]%d*$')), nil, {}
if not keys or keys >= 2 ^ 31 then
  return redis.error_reply('ERR invalid numkeys value or out of range')
end
local at, timed = 2 * keys + 2, {ex = true, px = true, exat = true, pxat = true}
while at <= #ARGV do
  local word = ARGV[at]:lower()
  if (word == 'nx' or word == 'xx') and (condition or word) == word then condition = word
  elseif word == 'keepttl' and (expiry[1] or word) == word then expiry = {word}
  elseif timed[word] and (expiry[1] or word) == word then expiry, at = {word, ARGV[at + 1]}, at + 1
  else break end
  at = at + 1
end
if at ~= #ARGV + 1 then return redis.error_reply('ERR syntax error') end
-- The condition of this SET is false, so it only validates the expiry.
local flag = redis.call('EXISTS', ARGV[2]) == 1 and 'NX' or 'XX'
local checked = redis.pcall('SET', ARGV[2], '', flag, unpack(expiry))
if checked then return redis.error_reply((checked.err:gsub("'set'", "'msetex'"))) end
for i = 2, condition and 2 * keys or 0, 2 do
  if (redis.call('EXISTS', ARGV[i]) == 1) == (condition == 'nx') then return 0 end
end
for i = 2, 2 * keys, 2 do redis.call('SET', ARGV[i], ARGV[i + 1], unpack(expiry)) end
return 1

--- rename renamenx copy
local from, to, takes = ARGV[1], ARGV[2], KEYS[1] ~= 'copy'
local replaces = KEYS[1] == 'rename'
for i = 3, #ARGV do
  if ARGV[i]:lower() == 'db' then return redis.error_reply('ERR COPY with DB is not supported') end
  if ARGV[i]:lower() ~= 'replace' then return redis.error_reply('ERR syntax error') end
  replaces = true
end
if from == to and not takes then
  return redis.error_reply('ERR source and destination objects are the same')
end
local value = redis.call('DUMP', from)
if not value then return takes and redis.error_reply('ERR no such key') or 0 end
if not replaces and redis.call('EXISTS', to) == 1 then return 0 end
if from ~= to then
  local ends = redis.call('PEXPIRETIME', from)
  if takes then redis.call('DEL', from) end
  redis.call('RESTORE', to, ends > 0 and ends or 0, value, 'REPLACE', 'ABSTTL')
  if ends < 0 then redis.call('PERSIST', to) end -- the namespace may have a default TTL
end
return KEYS[1] == 'rename' and redis.status_reply('OK') or 1

--- lmove rpoplpush blmove brpoplpush
local from, to = ARGV[1], ARGV[2]
local out, into = 'RIGHT', 'LEFT'
if KEYS[1]:find('lmove') then out, into = ARGV[3]:upper(), ARGV[4]:upper() end
local side = {LEFT = 'L', RIGHT = 'R'}
if not side[out] or not side[into] then return redis.error_reply('ERR syntax error') end
if from == to then -- pushes first, so that a list of one element keeps its TTL
  local value = redis.call('LINDEX', from, out == 'LEFT' and 0 or -1)
  if value then redis.call(side[into] .. 'PUSH', to, value) end
  return value and redis.call(side[out] .. 'POP', from)
end
local value = redis.call(side[out] .. 'POP', from)
if value then redis.call(side[into] .. 'PUSH', to, value) end
return value

--- blpop brpop
for i = 1, #ARGV - 1 do
  local value = redis.call(KEYS[1]:sub(2), ARGV[i])
  if value then return {ARGV[i], value} end
end
return nil

--- bzpopmin bzpopmax
if KEYS[2] == '3' then redis.setresp(3) end
for i = 1, #ARGV - 1 do
  local found = redis.call(KEYS[1]:sub(2), ARGV[i])
  if found and found[1] then return {ARGV[i], found[1], found[2]} end
end
return nil

--- lmpop blmpop zmpop bzmpop
local at, is_list = KEYS[1]:sub(1, 1) == 'b' and 2 or 1, KEYS[1]:find('lmpop') ~= nil
local keys, count = tonumber(ARGV[at]), 1
if not keys or keys < 1 then return redis.error_reply('ERR numkeys should be greater than 0') end
local side = (ARGV[at + keys + 1] or ''):upper()
local how = ({LEFT = 'LPOP', RIGHT = 'RPOP', MIN = 'ZPOPMIN', MAX = 'ZPOPMAX'})[side]
local option = ARGV[at + keys + 2]
if not how or (how:sub(1, 1) == 'Z') == is_list or (option and option:upper() ~= 'COUNT') or
    #ARGV > at + keys + 3 or (option and not ARGV[at + keys + 3]) then
  return redis.error_reply('ERR syntax error')
end
if option then count = tonumber(ARGV[at + keys + 3]) end
if not count or count < 1 then return redis.error_reply('ERR count should be greater than 0') end
if KEYS[2] == '3' then redis.setresp(3) end
for i = at + 1, at + keys do
  local found = redis.call(how, ARGV[i], ARGV[at + keys + 3] or 1)
  if found and found[1] then
    if is_list or KEYS[2] == '3' then return {ARGV[i], found} end
    local pairs = {}
    for k = 1, #found, 2 do pairs[#pairs + 1] = {found[k], found[k + 1]} end
    return {ARGV[i], pairs}
  end
end
return nil

--- smove
local from, to, member = ARGV[1], ARGV[2], ARGV[3]
if from == to then return redis.call('SISMEMBER', from, member) end
if redis.call('SREM', from, member) == 0 then
  if redis.call('EXISTS', from) == 1 then redis.call('SCARD', to) end -- of another type, perhaps
  return 0
end
redis.call('SADD', to, member)
return 1

--- sinter sunion sdiff sinterstore sunionstore sdiffstore zinter zunion zdiff zinterstore zunionstore zdiffstore
local name, first = KEYS[1], KEYS[1]:find('store') and 2 or 1
local last = #ARGV
if name:find('^z') then
  if not ARGV[first]:find('^%-?%d+$') or ARGV[first] == '9223372036854775808' then
    return redis.error_reply('ERR value is not an integer or out of range')
  end
  first, last = first + 1, first + tonumber(ARGV[first])
  if last < first then
    return redis.error_reply("ERR at least 1 input key is needed for '" .. name .. "' command")
  end
  if last > #ARGV then return redis.error_reply('ERR syntax error') end
end
local words = {}
for i = first, #ARGV do
  words[#words + 1] = i > last and ARGV[i] or redis.call('JOINS', ARGV[i], name) or ''
end
if not name:find('store') then
  redis.tell('JOINED', ARGV[first], name, last - first + 1, unpack(words))
end
local made = redis.call('JOINED', ARGV[first], name, last - first + 1, unpack(words))
if made[1] == 0 then redis.call('DEL', ARGV[1])
else redis.call('RESTORE', ARGV[1], 0, made[2], 'REPLACE') end
return made[1]

--- sintercard zintercard
local keys = tonumber(ARGV[1]:match('^%-?%d+$'))
if KEYS[1] == 'sintercard' and (not keys or keys < 1) then
  return redis.error_reply('ERR numkeys should be greater than 0')
elseif not keys or ARGV[1] == '9223372036854775808' then
  return redis.error_reply('ERR value is not an integer or out of range')
elseif keys < 1 then
  return redis.error_reply("ERR at least 1 input key is needed for 'zintercard' command")
elseif keys > #ARGV - 1 then
  return redis.error_reply(KEYS[1] == 'zintercard' and 'ERR syntax error' or
    "ERR Number of keys can't be greater than number of args")
end
for i = keys + 2, KEYS[1] == 'sintercard' and #ARGV or 0, 2 do
  if ARGV[i]:lower() ~= 'limit' or i == #ARGV then return redis.error_reply('ERR syntax error') end
  local limit = ARGV[i + 1]
  if not limit:find('^%d+$') or #limit > 19 or (#limit == 19 and limit > '9223372036854775807') then
    return redis.error_reply("ERR LIMIT can't be negative")
  end
end
local words = {}
for i = 2, #ARGV do
  words[#words + 1] = i > keys + 1 and ARGV[i] or redis.call('JOINS', ARGV[i], KEYS[1]) or ''
end
redis.tell('JOINED', ARGV[2], KEYS[1], keys, unpack(words))

--- zrangestore geosearchstore
local made = redis.call(KEYS[1] == 'zrangestore' and 'ZRANGED' or 'GEOSEARCHOF', unpack(ARGV, 2))
if made[1] == 0 then redis.call('DEL', ARGV[1])
else redis.call('RESTORE', ARGV[1], 0, made[2], 'REPLACE') end
return made[1]

--- georadius georadiusbymember
local words, to, distance, i = {}, nil, nil, 1
while i <= #ARGV do
  local word = i > (KEYS[1] == 'georadius' and 5 or 4) and i < #ARGV and ARGV[i]:lower()
  if word == 'store' or word == 'storedist' then
    to, distance, i = ARGV[i + 1], word == 'storedist', i + 1
  else
    words[#words + 1] = ARGV[i]
  end
  i = i + 1
end
if not to then redis.tell(KEYS[1] .. '_ro', unpack(ARGV)) end
if distance then words[#words + 1] = 'STOREDIST' end
local made = redis.call(KEYS[1] .. 'of', unpack(words))
if made[1] == 0 then redis.call('DEL', to)
else redis.call('RESTORE', to, 0, made[2], 'REPLACE') end
return made[1]

--- bitop
local how, texts = ARGV[1]:lower(), {}
if how ~= 'and' and how ~= 'or' and how ~= 'xor' and how ~= 'not' then
  return redis.error_reply('ERR syntax error')
elseif how == 'not' and #ARGV > 3 then
  return redis.error_reply('ERR BITOP NOT must be called with a single source key.')
end
for i = 3, #ARGV do texts[i - 2] = redis.call('GET', ARGV[i]) or '' end
local text = redis.call('BITJOINED', ARGV[3], how, unpack(texts))
if text == '' then redis.call('DEL', ARGV[2]) else redis.call('SET', ARGV[2], text) end
return #text

--- lcs
local a, b = redis.pcall('GET', ARGV[1]), redis.pcall('GET', ARGV[2])
if type(a) == 'table' or type(b) == 'table' then
  return redis.error_reply('ERR The specified keys must contain string values')
end
redis.tell('LCSOF', ARGV[1], a or '', b or '', unpack(ARGV, 3))

--- sort sort_ro
local letters, patterns, offset, count, by, to, i = '', {}, '0', '-1', nil, nil, 2
while i <= #ARGV do
  local word, left = ARGV[i]:lower(), #ARGV - i
  if word == 'asc' then letters = letters:gsub('d', '')
  elseif word == 'desc' then letters = letters .. 'd'
  elseif word == 'alpha' then letters = letters .. 'a'
  elseif word == 'limit' and left > 1 then
    offset, count, i = ARGV[i + 1], ARGV[i + 2], i + 2
    if not (offset:find('^%-?%d+$') and count:find('^%-?%d+$')) or
        offset == '9223372036854775808' or count == '9223372036854775808' then
      return redis.error_reply('ERR value is not an integer or out of range')
    end
  elseif word == 'store' and left > 0 and KEYS[1] == 'sort' then to, i = ARGV[i + 1], i + 1
  elseif word == 'by' and left > 0 then by, i = ARGV[i + 1], i + 1
  elseif word == 'get' and left > 0 then patterns[#patterns + 1], i = ARGV[i + 1], i + 1
  else return redis.error_reply('ERR syntax error') end
  i = i + 1
end
-- What a pattern names: the element in place of the star, and a field behind `->`.
local function look(pattern, element)
  if pattern == '#' then return element end
  local star = pattern:find('*', 1, true)
  if not star then return false end
  local arrow = pattern:find('->.', star + 1)
  local key = pattern:sub(1, star - 1) .. element .. pattern:sub(star + 1, arrow and arrow - 1)
  if #key == 0 or #key > 1024 then return false end
  local value
  if arrow then value = redis.pcall('HGET', key, pattern:sub(arrow + 2))
  else value = redis.pcall('GET', key) end
  if type(value) == 'table' and value.err:sub(1, 9) ~= 'WRONGTYPE' then error(value) end
  return type(value) == 'string' and value
end
local weights = {}
if by and not by:find('*', 1, true) then
  letters = letters .. 'n'
elseif by then
  for k, element in ipairs(redis.call('SORTED', ARGV[1], 'n', 0, -1)) do
    local weight = look(by, element)
    weights[k] = weight and '=' .. weight or ''
  end
  letters = letters .. 'b'
  if #weights > 7000 then
    for k, weight in ipairs(weights) do weights[k] = struct.pack('>I4', #weight) .. weight end
    weights, letters = {table.concat(weights)}, letters .. 'p'
  end
end
if to then letters = letters .. 's' end
if not to and not patterns[1] then
  redis.tell('SORTED', ARGV[1], letters, offset, count, unpack(weights))
elseif not patterns[1] then
  local made = redis.call('SORTED', ARGV[1], letters .. 'v', offset, count, unpack(weights))
  if made[1] == 0 then redis.call('DEL', to)
  else redis.call('RESTORE', to, 0, made[2], 'REPLACE') end
  return made[1]
end
local values = {}
for _, element in ipairs(redis.call('SORTED', ARGV[1], letters, offset, count, unpack(weights))) do
  for _, pattern in ipairs(patterns) do
    values[#values + 1] = look(pattern, element) or to and '' or false
  end
end
if not to then return values end
-- UNLINK and RPUSHX cause no keyspace event here (redis_step_within).
redis.call(values[1] and 'UNLINK' or 'DEL', to)
for k = 1, #values, 1000 do
  redis.call(k == 1 and 'RPUSH' or 'RPUSHX', to, unpack(values, k, math.min(k + 999, #values)))
end
return #values

--- xread xreadgroup
-- The front end implements BLOCK (resp_wait.c).
local in_group, at = KEYS[1] == 'xreadgroup', 1
local group, consumer, options, waits = nil, nil, {}, nil
while true do
  local word, left = (ARGV[at] or ''):lower(), #ARGV - at
  if word == 'streams' and left > 0 then break end
  if word == 'block' and left > 0 then
    if not ARGV[at + 1]:find('^%-?%d+$') then
      return redis.error_reply('ERR timeout is not an integer or out of range')
    elseif ARGV[at + 1]:find('^%-') then
      return redis.error_reply('ERR timeout is negative')
    end
    at = at + 2
  elseif word == 'count' and left > 0 then
    if not ARGV[at + 1]:find('^%-?%d+$') or ARGV[at + 1] == '9223372036854775808' then
      return redis.error_reply('ERR value is not an integer or out of range')
    end
    options[#options + 1], options[#options + 2], at = 'COUNT', ARGV[at + 1], at + 2
  elseif (word == 'group' and left > 1) or word == 'noack' then
    if not in_group then
      return redis.error_reply('ERR The ' .. word:upper() ..
        ' option is only supported by XREADGROUP. You called XREAD instead.')
    elseif word == 'group' then
      group, consumer, at = ARGV[at + 1], ARGV[at + 2], at + 3
    else
      options[#options + 1], at = 'NOACK', at + 1
    end
  else
    return redis.error_reply('ERR syntax error')
  end
end
local keys, found = (#ARGV - at) / 2, {}
if keys % 1 ~= 0 then
  return redis.error_reply("ERR Unbalanced '" .. KEYS[1] .. "' list of streams: for each stream " ..
    "key an ID or '" .. (in_group and '>' or '$') .. "' must be specified.")
elseif in_group and not group then
  return redis.error_reply('ERR Missing GROUP option for XREADGROUP')
end
for i = at + 1, at + keys do
  local words, one = {unpack(options)}, nil
  words[#words + 1] = ARGV[i + keys]
  if not in_group then one = redis.call('XREADOF', ARGV[i], unpack(words))
  elseif redis.call('XNEWS', ARGV[i], group, consumer, ARGV[i + keys]) then
    one = redis.call('XREADGROUPOF', ARGV[i], group, consumer, unpack(words))
  end
  if one then found[#found + 1] = one[1] end
end
if not found[1] then return nil end
if KEYS[2] ~= '3' then return found end
local map = {}
for _, one in ipairs(found) do map[one[1]] = one[2] end
return {map = map}

--- pfcount pfmerge
local texts = {}
for i, key in ipairs(ARGV) do texts[i] = redis.call('PFTEXT', key) or '' end
return redis.call(KEYS[1] == 'pfmerge' and 'PFJOIN' or 'PFJOINED', ARGV[1], unpack(texts, 2))
