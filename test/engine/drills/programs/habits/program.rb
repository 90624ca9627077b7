# The same as program.mjs, with redis-rb.
require 'redis'
require 'socket'

NAME, HABIT, PORT = ARGV
UNITS = "#{NAME}:{b}".freeze
JOBS = "#{UNITS}:jobs".freeze
$stdout.sync = true
$unit = 0

def log(result, detail = '-', ago = 0)
  puts "#{((Time.now.to_f - ago) * 1000).to_i} #{result} #{detail}"
end

def connect
  options = { timeout: 2, reconnect_attempts: 0, id: HABIT == 'named-once' ? nil : NAME }
  return Redis.new(url: ENV['REDIS_URL'], **options) if HABIT == 'fixed-address'

  nodes = ENV['REDIS_CLUSTER_NODES']
  return Redis.new(cluster: nodes.split(',').map { |one| "redis://#{one}" }, **options) if nodes

  sentinels = ENV['REDIS_SENTINELS'].split(',').map { |one| { host: '127.0.0.1', port: one.split(':').last.to_i } }
  Redis.new(url: "redis://#{ENV['REDIS_SENTINEL_MASTER']}", sentinels: sentinels, role: :master, **options)
end

def disconnect
  $client&.close
  $client = nil
end

def attempt
  $unit += 1
  $client ||= connect
  if HABIT.start_with?('consumer')
    # `blpop` has no read timeout if it waits forever, and hides connection errors.
    job = HABIT == 'consumer-hangs' ? $client.blpop(JOBS, timeout: 0) : $client.call(:blpop, JOBS, 1)
    job ? log('ok', job.last) : log('ok', '-', 1)
  else
    HABIT == 'producer' ? $client.rpush(JOBS, $unit) : $client.sadd?(UNITS, $unit)
    log('ok', $unit)
  end
  disconnect if %w[per-request web].include?(HABIT)
  true
rescue StandardError => e
  log('error', e.message)
  exit if HABIT == 'consumer-ends'
  disconnect
  false
end

case HABIT
when 'web'
  Socket.tcp_server_loop('127.0.0.1', PORT.to_i) do |socket|
    socket.gets("\r\n\r\n")
    socket.write("HTTP/1.0 #{attempt ? 200 : 500} -\r\nContent-Length: 0\r\n\r\n")
  rescue SystemCallError => e
    log('error', e.message)
  ensure
    socket.close
  end
when 'named-once'
  ($client = connect).client(:setname, NAME)
when 'slow-start'
  ($client = connect).get('settings')
  sleep 10
end
loop { sleep(HABIT == 'quiet' ? 2.5 : 0.25) unless attempt && HABIT.start_with?('consumer') }
