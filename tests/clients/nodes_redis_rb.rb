# redis-rb's cluster client against nodes: whom it asks, with and without reads from replicas.
require 'redis'

KEYS = (0...400).map { |i| "redis-rb:#{i}" }.freeze
PORT = ENV.fetch('NODE_PORTS').split(',').first

def expect(what, got, expected)
  return if got == expected

  puts "FAILED redis-rb | #{what}: expected #{expected.inspect[0, 300]}, got #{got.inspect[0, 300]}"
  exit 1
end

# With `replica: true` this version asks replicas alone for SCAN, KEYS and DBSIZE.
[false, true].each do |replica|
  redis = Redis.new(cluster: ["redis://127.0.0.1:#{PORT}"], replica: replica)
  KEYS.each { |key| expect("SET #{key}", redis.set(key, key), 'OK') }
  KEYS.each { |key| expect("GET #{key}", redis.get(key), key) }
  if !replica || ENV.key?('REPLICAS')
    expect('SCAN', redis.scan_each(match: 'redis-rb:*').sort, KEYS.sort)
    expect('KEYS', redis.keys('redis-rb:*'), KEYS.sort)
    expect('DBSIZE', redis.dbsize, KEYS.size)
  end
  expect('FLUSHALL', redis.flushall, 'OK')
  expect('GET behind it', redis.get(KEYS.first), nil)
  redis.close
  puts "ok redis-rb | replica: #{replica}"
end
puts 'done redis-rb'
