// Writes the records of RDB files through a router, and makes such records from the locks of a running cluster.
//
// Thread-safety: none; the calls block.
#pragma once

#include <string>
#include <vector>

#include "transfer/import_requests.h"
#include "transfer/pipeline.h"

namespace chainring::transfer {

// The connection must have database 0 before, and has it again after the record of the kind `end`.
// Lifetime: `router` and `totals` must outlive the object.
class RecordWriter {
 public:
  RecordWriter(client::RedisClient& router, ImportOptions options, ImportTotals& totals)
      : pipeline_(router, [this](std::string_view reply) { return requests_.on_reply(reply); }),
        requests_(std::move(options), totals,
                  [this](std::span<const std::string_view> words) { pipeline_.add(words); }) {}

  [[nodiscard]] Status add(const engine::RdbRecord& record, const ImportFile& file) {
    requests_.add(record, file);
    return record.kind == engine::RdbRecord::Kind::end ? drain() : pipeline_.status();
  }
  [[nodiscard]] Status drain() { return pipeline_.drain(); }

 private:
  Pipeline pipeline_;
  ImportRequests requests_;
};

// Sends the requests in one pipeline, and returns their replies. Any error reply fails the call.
using Requests = std::vector<std::vector<std::string>>;
[[nodiscard]] Result<std::vector<protocol::ReplyValue>> ask_for_locks(client::RedisClient& router,
                                                                      const Requests& requests);

// Completes the record of a key with the reply to DUMP. REQUIRES: it has its name.
[[nodiscard]] Status read_dumped(std::string_view payload, Millis deadline, engine::RdbRecord& record);

}  // namespace chainring::transfer
