#include "protocol/command/lock_call.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/lock_keys.h"
#include "protocol/placement_rules.h"
#include "protocol/reply.h"

namespace chainring::protocol {
namespace {

constexpr size_t kShownKeyBytesMax = 128;

// Reads the words after the owner.
class LockCallParser {
 public:
  // `further` is not owned, and may be null. It gets the positions of the names after WITH.
  LockCallParser(CommandId id, std::span<const std::string_view> args, std::vector<size_t>* further = nullptr)
      : id_(id), arg_count_(args.size()), further_(further), rest_(args.subspan(4)) {
    call_.names.push_back(args[2]);
    call_.owner = args[3];
  }

  Result<LockCall> parse() {
    if (id_ == CommandId::lock_acquire || id_ == CommandId::lock_renew) {
      if (!take("ttl")) fail(errors::kSyntax);
      call_.ttl = take_number("TTL must be a number of milliseconds", 1, kLockTtlMsMax);
    }
    while (error_.empty() && !rest_.empty()) take_option();
    if (!error_.empty()) return Status(ErrorCode::invalid_argument, error_);
    return std::move(call_);
  }

 private:
  void take_option() {
    const bool acquires = id_ == CommandId::lock_acquire;
    if (acquires && take("wait")) {
      call_.wait = take_number("WAIT must be a number of milliseconds", 0, kLockWaitMsMax);
    } else if (acquires && take("shared")) {
      call_.shared = true;
      if (take("most")) call_.most = static_cast<uint64_t>(take_number("MOST must be a number", 1, INT32_MAX));
    } else if (id_ == CommandId::lock_guard && take("token")) {
      call_.token = static_cast<uint64_t>(take_number("TOKEN must be a number", 1, INT64_MAX));
    } else if (id_ != CommandId::lock_guard && take("with") && !rest_.empty()) {
      take_names();
    } else {
      fail(errors::kSyntax);
    }
  }

  // The first word after WITH is a name in any case.
  void take_names() {
    do {
      if (std::ranges::find(call_.names, rest_.front()) == call_.names.end()) {
        call_.names.push_back(rest_.front());
        if (further_ != nullptr) further_->push_back(arg_count_ - rest_.size());
      }
      rest_ = rest_.subspan(1);
      if (call_.names.size() > kLockKeysMax) return fail(too_many_lock_keys());
    } while (!rest_.empty() && !(id_ == CommandId::lock_acquire && (is_next("wait") || is_next("shared"))));
  }

  [[nodiscard]] bool is_next(std::string_view word) const {
    return !rest_.empty() && equals_ignoring_case(rest_.front(), word);
  }
  bool take(std::string_view word) {
    if (!is_next(word)) return false;
    rest_ = rest_.subspan(1);
    return true;
  }
  int64_t take_number(std::string_view demand, int64_t least, int64_t greatest) {
    const std::optional<int64_t> number = rest_.empty() ? std::nullopt : parse_int(rest_.front());
    if (!number || *number < least || *number > greatest) {
      fail(concat("ERR ", demand, " from ", least, " to ", greatest));
      return 0;
    }
    rest_ = rest_.subspan(1);
    return *number;
  }
  void fail(std::string_view error) {
    if (error_.empty()) error_ = error;
  }

  const CommandId id_;
  const size_t arg_count_;
  std::vector<size_t>* const further_;
  std::span<const std::string_view> rest_;
  LockCall call_;
  std::string error_;
};

}  // namespace

Result<LockCall> parse_lock_call(const CommandSpec& command, std::span<const std::string_view> args) {
  return LockCallParser(command.id, args).parse();
}

void find_further_locks(const CommandSpec& command, std::span<const std::string_view> args, std::vector<size_t>& out) {
  const CommandId id = command.id;
  const bool takes_with = id == CommandId::lock_acquire || id == CommandId::lock_renew || id == CommandId::lock_release;
  if (!takes_with || args.size() <= static_cast<size_t>(-command.arity)) return;
  const size_t known = out.size();
  if (!LockCallParser(id, args, &out).parse().ok()) out.resize(known);
}

std::optional<ConnectionGuard> parse_guard_name(std::string_view connection_name) {
  constexpr std::string_view kPrefix = "guard/";
  if (!connection_name.starts_with(kPrefix)) return std::nullopt;
  connection_name.remove_prefix(kPrefix.size());
  const size_t slash = connection_name.find('/');
  if (slash == std::string_view::npos) return std::nullopt;
  return ConnectionGuard{connection_name.substr(0, slash), connection_name.substr(slash + 1)};
}

std::string not_a_lock(std::string_view key) {
  if (key.size() > kPlacementKeyBytesMax) {
    return concat("ERR '", key.substr(0, kShownKeyBytesMax),
                  "' is not a lock key: it begins with none of the lock-prefixes, and a name that matches a lock ",
                  "pattern may have at most ", kPlacementKeyBytesMax, " bytes");
  }
  return concat("ERR '", key.substr(0, kShownKeyBytesMax),
                "' is not a lock key: it begins with none of the lock-prefixes, and matches no lock pattern. ",
                "`chainring lock pattern add` makes other names locks");
}

}  // namespace chainring::protocol
