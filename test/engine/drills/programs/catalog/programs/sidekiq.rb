# A Sidekiq worker that gives itself a job every half second.
sentinels = ENV.fetch("REDIS_SENTINELS", "").split(",").map { |one| { host: one.split(":")[0], port: one.split(":")[1].to_i } }
master_name = ENV["REDIS_SENTINEL_MASTER"]

$stdout.sync = true

class Work
  include Sidekiq::Job

  def perform(number)
    puts "done job"
  end
end

Sidekiq.configure_server do |config|
  config.logger.level = Logger::WARN
  # <advice /config\.redis/>
  config.redis = { timeout: 60 } if ARGV.include?("silentEndpoint")
  # </advice>
  config.on(:startup) do
    Thread.new do
      1.step do |number|
        sleep 0.5
        Work.perform_async(number)
      rescue => error
        puts "error #{error.message}"
      end
    end
  end
end
