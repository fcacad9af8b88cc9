#include "node/execution/script_calls.h"

#include <utility>

#include "protocol/reply.h"
#include "protocol/resp.h"

namespace chainring::node {
namespace {

constexpr size_t kReadKeysMax = 65'536;
constexpr size_t kReadBytesMax = size_t{16} << 20;
constexpr size_t kCalledBytesMax = size_t{1} << 20;  // of the commands that are told
constexpr size_t kAroundWordBytes = 32;

}  // namespace

void ScriptCalls::begin_calls(protocol::UserRef user, bool notes_reads, bool notes_calls,
                              std::string_view write_refusal) {
  write_refusal_ = write_refusal;
  user_ = std::move(user);
  refusals_.clear();
  failed_calls_.clear();
  notes_reads_ = notes_reads;
  notes_calls_ = notes_calls;
  read_all_ = false;
  read_.clear();
  read_bytes_ = 0;
  called_.clear();
  called_bytes_ = 0;
}

// Of too many commands, or too long ones, who watches misses some.
void ScriptCalls::calls(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db) {
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size() + kAroundWordBytes;
  if (notes_calls_ && called_bytes_ + bytes <= kCalledBytesMax) {
    Noted called{db, {}};
    protocol::append_request(called.request, args);
    called_bytes_ += bytes;
    called_.push_back(std::move(called));
  }
  if (!notes_reads_ || read_all_ || !command.has(protocol::kReadonly)) return;
  std::vector<size_t> positions;
  protocol::key_positions(command, args, positions);
  for (const size_t position : positions) {
    if (read_.emplace(args[position]).second) read_bytes_ += args[position].size();
  }
  read_all_ = read_.size() > kReadKeysMax || read_bytes_ > kReadBytesMax;
  if (read_all_) read_.clear();
}

bool ScriptCalls::ran(protocol::ScriptRan& ran) const {
  ran.read_all = read_all_;
  ran.read.assign(read_.begin(), read_.end());
  for (const Noted& called : called_) ran.calls.push_back({called.db, called.request});
  ran.refused = refusals_.all();
  ran.failed = failed_calls_.all();
  return notes_reads_ || !called_.empty() || !ran.refused.empty() || !ran.failed.empty();
}

// In a transaction it stands alone.
std::string_view killed_error(std::string_view reply) {
  constexpr std::string_view kKilled = protocol::errors::kScriptKilled;
  const size_t at = reply.rfind(kKilled);
  if (at == std::string_view::npos) return kKilled;
  const std::string_view line = reply.substr(at);
  return line.substr(0, line.find('\r'));
}

}  // namespace chainring::node
