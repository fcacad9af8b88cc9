#include "node/store/resumable_execution.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "node/chain/chain.h"
#include "node/limits/reply_limit.h"

namespace chainring::node {
namespace {

// The array of replies, with the one that exceeded the limit, has to fit one frame.
static_assert(kTransactionRepliesBytesMax + protocol::kReplyBytesMax +
                  protocol::kTransactionCommandsMax * (protocol::errors::kRepliesTooLong.size() + 8) + 1024 <=
              protocol::kFramePayloadMax);

// Room that is kept for the next execution.
constexpr size_t kKeptBytesMax = size_t{1} << 20;

}  // namespace

bool execute_all(engine::Database& database, std::span<const protocol::QueuedCommand> commands,
                 engine::ExecContext context, protocol::RespVersion resp, std::string& reply, engine::Ops& ops,
                 const std::function<void(uint32_t)>& begins) {
  protocol::ReplyWriter writer(reply, resp);
  writer.array(commands.size());
  std::string beyond;  // replies that are dropped for lack of room
  bool has_all_replies = true;
  for (const protocol::QueuedCommand& command : commands) {
    if (begins) begins(static_cast<uint32_t>(&command - commands.data()));
    if (context.pacer != nullptr) context.pacer->pace(cost_of(command.args.back().size()));
    context.db = command.db;
    const size_t start = reply.size();
    const bool room = start < kTransactionRepliesBytesMax;
    if (room || protocol::may_write(*command.spec)) {
      beyond.clear();
      protocol::ReplyWriter dropped(beyond, resp);
      database.execute(*command.spec, command.args, context, room ? writer : dropped, ops);
    }
    if (!room) writer.error(protocol::errors::kRepliesTooLong);
    if (!room || protocol::is_too_long_error(std::string_view(reply).substr(start))) has_all_replies = false;
  }
  return has_all_replies;
}

ResumableExecution::~ResumableExecution() { ASSERT(undo_.empty(), "what was begun is settled first"); }

bool ResumableExecution::start(const Execution& execution, const engine::ExecContext& context, bool undoable,
                               size_t budget) {
  transaction_ = false;
  undoable_ = undoable;
  commands_.resize(1);
  commands_[0].spec = execution.command;
  commands_[0].args.assign(execution.args.begin(), execution.args.end());
  parsed_bytes_ = execution.args.size_bytes();
  return begin(execution, context, budget);
}

bool ResumableExecution::start(const protocol::Transaction& transaction, const RequestContext& request,
                               const engine::ExecContext& context, size_t budget) {
  transaction_ = undoable_ = true;
  commands_ = transaction.commands;
  parsed_bytes_ = std::span(commands_).size_bytes();
  for (const protocol::QueuedCommand& command : commands_) parsed_bytes_ += std::span(command.args).size_bytes();
  return begin(request, context, budget);
}

// The buffer may have other requests, too. A script could keep it for long, and the memory of scripts is not counted.
void ResumableExecution::share_arguments(size_t request_bytes) {
  const bool is_large = request_bytes > kCopiedBytesMax;
  if (commands_.empty() || (!is_large && script != nullptr)) return;
  shared_ = OfferedMemory::owner_of(commands_[0].args[0]);
  if (shared_ == nullptr || is_large) return;
  const auto is_within = [this](const protocol::QueuedCommand& command) {
    return std::ranges::all_of(command.args, [this](std::string_view arg) { return shared_->contains(arg); });
  };
  if (shared_->offered_bytes() > kCopiedBytesMax || !std::ranges::all_of(commands_, is_within)) shared_.reset();
}

void ResumableExecution::copy_arguments() {
  size_t bytes = 0;
  for (const protocol::QueuedCommand& command : commands_) {
    for (const std::string_view arg : command.args) bytes += arg.size();
  }
  arguments_.clear();
  arguments_.reserve(bytes);
  for (protocol::QueuedCommand& command : commands_) {
    for (std::string_view& arg : command.args) {
      const size_t at = arguments_.size();
      arg = std::string_view(arguments_.append(arg)).substr(at);
    }
  }
}

// Only the end of a record can stay where it is. So the long argument has to be the only one, as in a SET.
const char* ResumableExecution::argument_to_lend() const {
  if (shared_ == nullptr || commands_.size() != 1) return nullptr;
  for (const std::string_view arg : commands_.front().args) {
    if (arg.size() > kCopiedOpsBytesMax && requested.bytes - arg.size() <= kCopiedOpsBytesMax) return arg.data();
  }
  return nullptr;
}

bool ResumableExecution::begin(const RequestContext& request, const engine::ExecContext& context, size_t budget) {
  ASSERT(undo_.empty(), "the last run has ended");
  if (request.bytes > kUnsharedBytesMax) share_arguments(request.bytes);
  if (shared_ == nullptr) copy_arguments();
  requested = request;
  context_ = context;
  context_.pacer = this;
  context_.scratch = &scratch_;
  context_.lent = argument_to_lend();
  context_.scripts = finds_keys ? &script_keys : nullptr;
  winds_up_ = false;
  timed_command_ = protocol::kWholeRequest;
  timed_until_ = 0;
  reply.clear();
  ops.clear();
  return recording([&] { return fiber_.start([this] { execute(); }, budget); });
}

bool ResumableExecution::resume(size_t budget) {
  return recording([&] { return fiber_.resume(budget); });
}

void ResumableExecution::cancel() {
  fiber_.cancel();
  database_.record(nullptr);
}

template <class Enter>
bool ResumableExecution::recording(Enter&& enter_fiber) {
  if (undoable_ && !winds_up_) database_.record(&undo_);
  const bool ended = enter_fiber();
  if (undoable_) database_.record(nullptr);
  return ended;
}

void ResumableExecution::execute() {
  const Activity activity(*this);
  if (script == nullptr) return execute_commands();
  const session::RequestSnapshot snapshot(commands());
  const Activity scripted(snapshot);
  execute_commands();
}

void ResumableExecution::execute_commands() {
  if (transaction_) {
    const bool has_all_replies = execute_all(database_, commands_, context_, requested.resp, reply, ops,
                                             [this](uint32_t command) { begin_timing(command); });
    if (has_all_replies || ops.empty()) return;
    // It may have removed the values that its client does not get [reply-fits].
    ending.undone = true;
    ending.error = protocol::errors::kReplyTooLong;
    return;
  }
  protocol::ReplyWriter writer(reply, requested.resp);
  database_.execute(*commands_.front().spec, commands_.front().args, context_, writer, ops);
}

// The time since the last call belongs to the previous command.
void ResumableExecution::begin_timing(uint32_t command) {
  const Micros before = std::exchange(timed_until_, fiber_.worked());
  times_.add(std::exchange(timed_command_, command), timed_until_ - before);
}

void ResumableExecution::report_times() {
  begin_timing(protocol::kWholeRequest);
  times_.report(requested, commands_, transaction_);
}

void ResumableExecution::pace(size_t elements) {
  undoable_ || ops.empty() ? fiber_.pace(elements) : fiber_.count(elements);
}

void ResumableExecution::await(const std::function<bool()>& condition) {
  if (undoable_ || ops.empty()) fiber_.wait_until(condition);
}

void ResumableExecution::expect_large_change() {
  if (undoable_ || !ops.empty()) return;
  undoable_ = true;
  database_.record(&undo_);
}

bool ResumableExecution::wind_up(std::function<void()> then, size_t budget) {
  winds_up_ = true;
  begin_timing(protocol::kWholeRequest);
  timed_until_ = 0;  // the fiber starts again
  auto work = [this, then = std::move(then)] {
    const Activity activity(*this);
    while (database_.roll_back_some(undo_, kUndoneAtOnce)) fiber_.pace(kUndoneAtOnce * cost_of());
    if (then) then();
  };
  return fiber_.start(std::move(work), budget);
}

std::shared_ptr<const OfferedMemory> ResumableExecution::settle() {
  database_.forget(undo_);
  return std::move(shared_);
}

bool ResumableExecution::is_reusable() const {
  return !winds_up_ && parsed_bytes_ + arguments_.capacity() + scratch_.capacity() + reply.capacity() <= kKeptBytesMax;
}

uint64_t ResumableExecution::argument_bytes() const {
  const bool shares_buffer = shared_ != nullptr && requested.bytes <= kCopiedBytesMax;
  return parsed_bytes_ + (shares_buffer ? shared_->offered_bytes() : requested.bytes);
}

uint64_t ResumableExecution::bytes() const {
  return undo_.bytes() + (ops.empty() ? 0 : ops.slots().front().bytes.size());
}

}  // namespace chainring::node
