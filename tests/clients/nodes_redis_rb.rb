# redis-rb's cluster client against nodes: whom it asks, with and without reads from replicas.
require 'redis'

# Version 5 has moved the cluster client into a library of its own.
SEPARATE = Redis::VERSION.to_i >= 5
require 'redis-clustering' if SEPARATE

KEYS = (0...400).map { |i| "redis-rb:#{i}" }.freeze
PORT = ENV.fetch('NODE_PORTS').split(',').first

def expect(what, got, expected)
  return if got == expected

  puts "FAILED redis-rb | #{what}: expected #{expected.inspect[0, 300]}, got #{got.inspect[0, 300]}"
  exit 1
end

# With `replica: true` version 4 asks replicas alone for SCAN, KEYS and DBSIZE.
# Version 5 cannot even connect with that option, unless the cluster lists a replica.
(SEPARATE && !ENV.key?('REPLICAS') ? [false] : [false, true]).each do |replica|
  nodes = ["redis://127.0.0.1:#{PORT}"]
  redis = SEPARATE ? Redis::Cluster.new(nodes: nodes, replica: replica) : Redis.new(cluster: nodes, replica: replica)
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
