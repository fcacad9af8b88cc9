#include "tests/sim/history/history.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "protocol/slot.h"
#include "tests/sim/history/engine_model.h"
#include "tests/sim/history/long_value.h"
#include "tests/support/abort_line.h"

namespace chainring::sim {
namespace {

using Value = std::optional<std::string>;

constexpr size_t kNobody = SIZE_MAX;                // no client's number
constexpr size_t kNone = SIZE_MAX;                  // no operation's index
constexpr Micros kTriedFor = 4 * kMicrosPerSecond;  // the longest time for which a router retries a request

struct State {
  Value value;
  // When the key expires, by the clock of the node that decides it.
  Micros ends_least = kNever;
  Micros ends_most = kNever;
  EngineModel::State contents = EngineModel::kEmpty;  // of containers

  void set(Value to) { *this = State{std::move(to)}; }
};

Micros later(Micros time, Micros by) { return time == kNever ? kNever : time + by; }

void end_after(const Operation& op, State& state) {
  state.ends_least = op.called + op.ttl_least;
  state.ends_most = later(op.returned, op.ttl_most);
}

// Runs the operation on one copy of the key. Returns false when this state cannot have given the client's result.
bool run(const Operation& op, State& state) {
  const auto matches = [&](const Value& expected) {
    return op.outcome == Operation::Outcome::unknown || op.result == expected;
  };
  switch (op.kind) {
    case Operation::Kind::set:
      state.set(op.argument);
      return true;
    case Operation::Kind::set_px:
      state.set(op.argument);
      end_after(op, state);
      return true;
    case Operation::Kind::pexpire:
      if (state.value) end_after(op, state);
      return matches(state.value ? "1" : "0");
    case Operation::Kind::get:
      return matches(state.value);
    case Operation::Kind::getdel: {
      const bool fits = matches(state.value);
      state.set(std::nullopt);
      return fits;
    }
    case Operation::Kind::del: {
      const bool fits = matches(state.value ? "1" : "0");
      state.set(std::nullopt);
      return fits;
    }
    case Operation::Kind::incr: {
      const int64_t next = (state.value ? parse_int(*state.value).value_or(0) : 0) + 1;
      state.value = concat(next);
      return matches(state.value);
    }
    case Operation::Kind::set_nx: {
      const bool fits = matches(state.value ? "0" : "1");
      if (!state.value) state.set(op.argument);
      return fits;
    }
    case Operation::Kind::set_ifeq: {
      const bool equal = state.value && *state.value == op.compare;
      const bool fits = matches(equal ? "1" : "0");
      if (equal) state.set(op.argument);
      return fits;
    }
    case Operation::Kind::loss:
    case Operation::Kind::flush:
      state.set(std::nullopt);
      return true;
    case Operation::Kind::append:
    case Operation::Kind::set_part: {
      std::vector<std::string> parts = state.value ? parts_of(*state.value) : std::vector<std::string>();
      const size_t part = op.kind == Operation::Kind::append ? parts.size() : op.part;
      if (parts.size() <= part) parts.resize(part + 1, std::string(kZeros));
      parts[part] = op.argument;
      state.value = joined_parts(parts);
      return matches(concat(parts.size()));
    }
    case Operation::Kind::run:  // Search asks the engine
      break;
  }
  return false;
}

// A state that is pruned takes time, too. So the visits are bounded as well as the states.
constexpr size_t kVisitsPerState = 4;

struct Bounds {
  size_t states_max = 0;
  bool keys_may_go = false;
};

class Search {
 public:
  Search(std::vector<Operation> operations, const Bounds& bounds, EngineModel* model)
      : ops_(std::move(operations)), done_(ops_.size()), before_(ops_.size(), kNone), bounds_(bounds), model_(model) {
    for (size_t i = 0; i < ops_.size(); ++i) {
      if (!ops_[i].not_behind) continue;
      const auto limit = std::find_if(ops_.begin(), ops_.end(), [&](const Operation& other) {
        return other.client == ops_[i].client && other.place == *ops_[i].not_behind;
      });
      if (limit != ops_.end()) before_[i] = static_cast<size_t>(limit - ops_.begin());
    }
    find_first_times();
  }

  bool go() {
    if (states_ > bounds_.states_max || ++visits_ > kVisitsPerState * bounds_.states_max ||
        (model_ != nullptr && model_->full())) {
      gave_up_ = true;
      return true;
    }
    Micros now = 0;  // the earliest possible time: the latest call among the operations that have happened
    for (size_t i = 0; i < ops_.size(); ++i) {
      if (done_[i]) now = std::max(now, ops_[i].called);
    }
    if (!is_new(signature(now))) return false;
    Micros bound = kNever;  // an operation called after the earliest return of an open one cannot come before that one
    bool open = false;
    for (size_t i = 0; i < ops_.size(); ++i) {
      if (done_[i] || ops_[i].outcome != Operation::Outcome::returned) continue;
      open = true;
      bound = std::min(bound, ops_[i].returned);
    }
    if (!open) return true;
    // Those of unknown outcome come last: most need not have happened, and each one that has makes all orders anew.
    // A loss comes first, because what was in flight during a loss has mostly run after it.
    return try_each(Turn::losses, bound, now) || try_each(Turn::returned, bound, now) ||
           try_each(Turn::unknown, bound, now);
  }
  [[nodiscard]] bool gave_up() const { return gave_up_; }
  // What `op` would answer behind the order that go() found.
  [[nodiscard]] std::string reply(const Operation& op) const { return model_->reply(state_.contents, op); }

 private:
  // The first time of an operation that a loss has made happen twice.
  struct FirstTime {
    size_t first = kNone;
    size_t loss = kNone;
    size_t second = kNone;
  };
  void find_first_times() {
    for (size_t i = 0; i < ops_.size(); ++i) {
      if (ops_[i].loss == 0 || ops_[i].kind == Operation::Kind::loss) continue;
      FirstTime& one = first_times_.emplace_back();
      one.first = i;
      for (size_t j = 0; j < ops_.size(); ++j) {
        if (ops_[j].kind == Operation::Kind::loss && ops_[j].loss == ops_[i].loss) one.loss = j;
        if (ops_[j].client == ops_[i].first_of_client && ops_[j].place == ops_[i].place) one.second = j;
      }
    }
  }
  // Between the first time and the second there is the loss.
  [[nodiscard]] bool is_against_loss(size_t i) const {
    return std::any_of(first_times_.begin(), first_times_.end(), [&](const FirstTime& one) {
      if (one.loss == kNone) return false;
      if (i == one.first) return done_[one.loss] || (one.second != kNone && done_[one.second]);
      return i == one.second && done_[one.first] && !done_[one.loss];
    });
  }
  enum class Turn : uint8_t { losses, returned, unknown };
  [[nodiscard]] static Turn turn_of(const Operation& op) {
    if (op.outcome != Operation::Outcome::returned) return Turn::unknown;
    return op.kind == Operation::Kind::loss ? Turn::losses : Turn::returned;
  }
  bool try_each(Turn turn, Micros bound, Micros now) {
    for (size_t i = 0; i < ops_.size(); ++i) {
      if (done_[i] || turn_of(ops_[i]) != turn || ops_[i].called > bound) continue;
      if (is_too_late(i, now) || !is_first_of_client(i) || is_against_loss(i)) continue;
      // An operation that need not happen explains nothing if a SET overwrites its result at once.
      if (last_is_optional_ && ops_[i].kind == Operation::Kind::set) continue;
      // The key may have expired before this operation: that is a delete at an unknown moment.
      const bool may_end = state_.ends_least != kNever && state_.ends_least <= ops_[i].returned;
      if (may_end && go_on_with(i, State())) return true;
      if (state_.ends_most >= ops_[i].called && go_on_with(i, state_)) return true;
      if (bounds_.keys_may_go && go_on_without_keys(i)) return true;
    }
    return false;
  }
  bool go_on_with(size_t i, State state) {
    if (ops_[i].kind != Operation::Kind::run) return run(ops_[i], state) && go_on_from(i, std::move(state));
    for (const EngineModel::State after : model_->after(state.contents, ops_[i])) {
      state.contents = after;
      if (go_on_from(i, state)) return true;
    }
    return false;
  }
  // Some of the keys, or all, were given up before this operation.
  bool go_on_without_keys(size_t i) {
    if (ops_[i].kind != Operation::Kind::run) return state_.value && go_on_with(i, State());
    for (const EngineModel::State left : model_->with_keys_gone(state_.contents)) {
      State state;
      state.contents = left;
      if (go_on_with(i, std::move(state))) return true;
    }
    return false;
  }
  bool go_on_from(size_t i, State state) {
    std::swap(state, state_);
    done_[i] = true;
    const bool was_optional =
        std::exchange(last_is_optional_, turn_of(ops_[i]) == Turn::unknown && ops_[i].kind != Operation::Kind::loss);
    if (go()) return true;
    last_is_optional_ = was_optional;
    done_[i] = false;
    state_ = std::move(state);
    return false;
  }
  // Whether an operation can no longer happen, because its limit is before `now`, or because the operation that it must
  // precede has happened.
  [[nodiscard]] bool is_too_late(size_t i, Micros now) const {
    return ops_[i].happened_by < now || (before_[i] != kNone && done_[before_[i]]);
  }
  [[nodiscard]] bool is_loss_ahead() const {
    for (size_t i = 0; i < ops_.size(); ++i) {
      if (!done_[i] && ops_[i].kind == Operation::Kind::loss) return true;
    }
    return false;
  }
  // A client's pipelined operations on a key happen in its order. Only the one that a loss left without an answer may
  // happen again behind the loss, after later ones that were answered before it.
  [[nodiscard]] bool is_first_of_client(size_t i) const {
    if (ops_[i].client == kNobody) return true;
    const bool loss_ahead = is_loss_ahead();
    for (size_t j = 0; j < ops_.size(); ++j) {
      if (loss_ahead && ops_[j].open_at_loss) continue;
      if (!done_[j] && j != i && ops_[j].client == ops_[i].client && ops_[j].place < ops_[i].place &&
          ops_[j].outcome == Operation::Outcome::returned) {
        return false;
      }
    }
    return true;
  }
  [[nodiscard]] std::string signature(Micros now) const {
    std::string text;
    for (size_t i = 0; i < ops_.size(); ++i) text.push_back(done_[i] || is_too_late(i, now) ? '1' : '0');
    for (const FirstTime& one : first_times_) {
      if (one.loss != kNone && done_[one.first] && !done_[one.loss]) text[one.first] = '2';  // see is_against_loss()
    }
    text.append(state_.value ? *state_.value : "(none)");
    if (state_.contents != EngineModel::kEmpty) append_text(text, " holds ", state_.contents);
    if (state_.ends_least != kNever) append_text(text, " ", state_.ends_least, " ", state_.ends_most);
    return text;
  }
  // An operation of unknown outcome need not happen. So a state offers nothing new if an earlier one differs from it
  // only by having more such operations left. Without this rule, every subset of them would be a state of its own.
  [[nodiscard]] bool is_new(std::string signature) {
    std::string used;
    for (size_t i = 0; i < ops_.size(); ++i) {
      if (ops_[i].outcome != Operation::Outcome::unknown || ops_[i].kind == Operation::Kind::loss) continue;
      used.push_back(std::exchange(signature[i], '-'));
    }
    const auto offers_all = [](const std::string& one, const std::string& other) {
      return std::ranges::equal(one, other, std::less_equal());
    };
    std::vector<std::string>& earlier = seen_[signature];
    if (std::ranges::any_of(earlier, [&](const std::string& one) { return offers_all(one, used); })) return false;
    std::erase_if(earlier, [&](const std::string& one) { return offers_all(used, one); });
    earlier.push_back(std::move(used));
    ++states_;
    return true;
  }

  std::vector<Operation> ops_;
  std::vector<bool> done_;
  std::vector<FirstTime> first_times_;
  std::vector<size_t> before_;  // by operation: the operation after which it cannot happen
  const Bounds bounds_;
  EngineModel* model_;  // nullptr when no operation needs it
  State state_;
  std::unordered_map<std::string, std::vector<std::string>> seen_;  // see is_new()
  size_t states_ = 0;
  size_t visits_ = 0;
  bool gave_up_ = false;
  bool last_is_optional_ = false;  // the operation that led to state_ has an unknown outcome
};

// The commands of a run, without the ends of long arguments.
std::string shown(const std::vector<Operation::Command>& commands) {
  constexpr size_t kShownOfArgument = 48;
  std::string text;
  for (const Operation::Command& command : commands) {
    append_text(text, text.empty() ? "" : "; ");
    for (const std::string& word : command) {
      append_text(text, &word == &command[0] ? "" : " ", word.substr(0, word.find('\n')).substr(0, kShownOfArgument));
    }
  }
  return text;
}

std::string describe(const Operation& op) {
  static constexpr std::string_view kNames[] = {"SET",    "GET",     "INCR", "GETDEL", "SET NX",   "SET IFEQ", "DEL",
                                                "SET PX", "PEXPIRE", "loss", "APPEND", "SETRANGE", "flush",    "runs"};
  std::string text = concat("  client ", op.client, " #", op.place, " ", kNames[static_cast<size_t>(op.kind)], " ",
                            op.kind == Operation::Kind::run ? shown(op.commands) : op.argument,
                            op.compare.empty() ? "" : " if ", op.compare, " [", op.called, " .. ");
  if (op.outcome == Operation::Outcome::returned) {
    append_text(text, op.returned, "] -> ", op.result ? *op.result : "(nil)", "\n");
  } else {
    append_text(text, "?] unknown\n");
  }
  return text;
}

// The operations called by `time`. Those that had not returned by then have an unknown outcome.
std::vector<Operation> seen_at(const std::vector<Operation>& operations, Micros time) {
  std::vector<Operation> seen;
  for (Operation op : operations) {
    if (op.called > time) continue;
    if (op.returned > time) op.outcome = Operation::Outcome::unknown;
    if (op.outcome == Operation::Outcome::unknown && is_read(op)) continue;
    seen.push_back(std::move(op));
  }
  return seen;
}

// Finds the first moment at which the history was no longer linearizable, and lists the operations shortly before.
std::string explain(const std::vector<Operation>& operations, const Bounds& bounds, EngineModel* model) {
  std::vector<Micros> returns;
  for (const Operation& op : operations) {
    if (op.outcome == Operation::Outcome::returned) returns.push_back(op.returned);
  }
  std::sort(returns.begin(), returns.end());
  const auto first_bad = std::partition_point(returns.begin(), returns.end(), [&](Micros time) {
    return Search(seen_at(operations, time), bounds, model).go();
  });
  const Micros bad = first_bad == returns.end() ? returns.back() : *first_bad;
  std::string text = concat("key ", operations[0].key, " is not linearizable at ", bad, ":\n");
  std::vector<Operation> seen = seen_at(operations, bad);
  constexpr size_t kShown = 25;
  for (size_t i = seen.size() > kShown ? seen.size() - kShown : 0; i < seen.size(); ++i) text.append(describe(seen[i]));
  const auto last = std::find_if(seen.begin(), seen.end(), [&](const Operation& op) { return op.returned == bad; });
  if (last == seen.end() || last->kind != Operation::Kind::run) return text;
  const Operation wrong = std::move(*last);
  seen.erase(last);
  Search before(std::move(seen), bounds, model);
  if (!before.go() || before.gave_up()) return text;
  append_text(text, "No order of the calls gives the reply to #", wrong.place,
              ". Behind one that gives all others it is\n  ", before.reply(wrong), "\n");
  return text;
}

std::optional<std::string> find_wrong_token(const std::vector<Grant>& by_call) {
  std::map<int64_t, const Grant*> by_token;
  std::vector<const Grant*> by_return;
  for (const Grant& grant : by_call) {
    by_return.push_back(&grant);
    const Grant* other = by_token.try_emplace(grant.token, &grant).first->second;
    if (other->owner != grant.owner) return concat("token ", grant.token, " was granted twice");
  }
  std::sort(by_return.begin(), by_return.end(),
            [](const Grant* a, const Grant* b) { return a->returned < b->returned; });
  int64_t known = INT64_MIN;  // the highest token that any client knew when the grant was requested
  size_t next = 0;
  for (const Grant& grant : by_call) {
    for (; next < by_return.size() && by_return[next]->returned < grant.called; ++next) {
      known = std::max(known, by_return[next]->token);
    }
    if (grant.token <= known) return concat("token ", grant.token, " was granted after ", known);
  }
  return std::nullopt;
}

// When the grant expires at the earliest: counted from the call, less clock drift.
Micros time_of(const Grant& grant) {
  const Micros drift = grant.ttl / 1'000'000 * kDriftPpmMost + grant.ttl % 1'000'000 * kDriftPpmMost / 1'000'000;
  return std::max(grant.called, grant.renewed) + grant.ttl - drift - kMicrosPerMilli;
}

// The grant is certainly held from when its owner learned about it until this time.
Micros until(const Grant& grant) { return std::min(time_of(grant), grant.given_back); }

std::string said(const Grant& grant) {
  return concat(grant.owner, " [token ", grant.token, ", asked ", grant.called, ", granted ", grant.returned, ", for ",
                grant.ttl, ", until ", until(grant), "]");
}

std::optional<std::string> find_gone_early(const std::vector<Grant>& grants) {
  for (const Grant& grant : grants) {
    if (grant.gone > time_of(grant)) continue;
    return concat(grant.key, " was gone at ", grant.gone, " before the time of ", said(grant), " was over");
  }
  return std::nullopt;
}

std::optional<std::string> find_two_holders(std::vector<Grant> grants) {
  std::erase_if(grants, [&](const Grant& grant) { return until(grant) <= grant.returned; });
  std::sort(grants.begin(), grants.end(),
            [](const Grant& a, const Grant& b) { return std::tie(a.key, a.returned) < std::tie(b.key, b.returned); });
  std::vector<const Grant*> holders;
  for (const Grant& grant : grants) {
    std::erase_if(holders,
                  [&](const Grant* other) { return other->key != grant.key || until(*other) <= grant.returned; });
    if (!holders.empty() && holders.size() >= std::min(grant.most, holders.front()->most)) {
      return concat(grant.key, " was held by ", said(*holders.front()), " and by ", said(grant), " at once");
    }
    holders.push_back(&grant);
  }
  return std::nullopt;
}

}  // namespace

bool is_read(const Operation& operation) {
  return operation.kind == Operation::Kind::get ||
         (operation.kind == Operation::Kind::run && only_read(operation.commands));
}

void add_loss(const std::string& key, const Loss& loss, std::vector<Operation>& operations) {
  std::vector<Operation> again;
  const auto is_loss = [](const Operation& op) { return op.kind == Operation::Kind::loss; };
  const uint64_t number = 1 + static_cast<uint64_t>(std::count_if(operations.begin(), operations.end(), is_loss));
  for (Operation& op : operations) {
    op.not_behind.reset();  // the member that would have refused it may have lost its record
    const bool open_then = op.called <= loss.returned && op.returned >= loss.called;
    const bool given_up = op.outcome != Operation::Outcome::returned && op.called + kTriedFor < loss.called;
    // The operation may have run before the loss although it was refused when it was sent again: the loss changed the
    // watched key, or the key is now in another slot.
    const bool never_ran = op.outcome == Operation::Outcome::refused && op.returned == kNever;
    const bool leaves_nothing = never_ran || is_read(op);
    if (!open_then || given_up || leaves_nothing || op.client == kNobody) continue;
    op.open_at_loss = true;
    Operation& before = again.emplace_back(op);
    before.client = kNobody;
    before.outcome = Operation::Outcome::unknown;
    before.returned = kNever;
    before.happened_by = loss.returned;
    before.loss = number;
    before.first_of_client = op.client;
  }
  operations.insert(operations.end(), again.begin(), again.end());
  Operation lost;
  lost.key = key;
  lost.client = kNobody;
  lost.loss = number;
  lost.kind = Operation::Kind::loss;
  lost.called = loss.called;
  lost.returned = loss.returned;
  lost.outcome = loss.certain ? Operation::Outcome::returned : Operation::Outcome::unknown;
  operations.push_back(std::move(lost));
}

void add_loss(const Loss& loss, std::vector<Grant>& grants) {
  for (Grant& grant : grants) {
    if (grant.called > loss.called) continue;
    grant.given_back = std::min(grant.given_back, loss.called);
    if (grant.gone >= loss.called) grant.gone = kNever;
  }
}

std::optional<std::string> judge_total(const std::vector<Operation>& operations, int64_t total) {
  int64_t acknowledged = 0, unknown = 0;
  for (const Operation& op : operations) {
    if (op.kind != Operation::Kind::incr) continue;
    if (op.outcome == Operation::Outcome::returned) ++acknowledged;
    if (op.outcome == Operation::Outcome::unknown) ++unknown;
  }
  if (acknowledged <= total && total <= acknowledged + unknown) return std::nullopt;
  return concat(operations[0].key, " has come to ", total, " by ", acknowledged, " acknowledged increments and ",
                unknown, " of unknown outcome");
}

std::optional<std::string> judge_order(const std::vector<OrderedRead>& reads, const std::vector<Operation>& of_first) {
  // Operations of unknown outcome may never have happened either, although later requests were executed.
  std::vector<Micros> missing;  // their call times
  for (const Operation& op : of_first) {
    if (op.kind == Operation::Kind::incr && op.outcome != Operation::Outcome::returned) missing.push_back(op.called);
  }
  std::sort(missing.begin(), missing.end());
  for (const OrderedRead& read : reads) {
    const auto by_then = std::upper_bound(missing.begin(), missing.end(), read.returned) - missing.begin();
    if (read.second <= read.first + by_then) continue;
    return concat("what was sent first had happened ", read.first, " times, what was sent behind it ", read.second);
  }
  return std::nullopt;
}

std::optional<std::string> judge_walks(const std::vector<Walk>& walks, const std::string& name,
                                       const std::vector<Operation>& operations) {
  Micros there_since = kNever;
  for (const Operation& op : operations) {
    const bool counted = op.kind == Operation::Kind::incr && op.outcome == Operation::Outcome::returned;
    if (counted) there_since = std::min(there_since, op.returned);
  }
  for (const Walk& walk : walks) {
    if (walk.returned == kNever || walk.called <= there_since) continue;
    if (std::find(walk.keys.begin(), walk.keys.end(), name) != walk.keys.end()) continue;
    return concat(name, " was there since ", there_since, ", and a walk from ", walk.called, " to ", walk.returned,
                  " did not come upon it");
  }
  return std::nullopt;
}

std::optional<std::string> judge_grants(std::vector<Grant> grants) {
  std::sort(grants.begin(), grants.end(), [](const Grant& a, const Grant& b) { return a.called < b.called; });
  if (auto wrong = find_wrong_token(grants)) return wrong;
  if (auto wrong = find_gone_early(grants)) return wrong;
  return find_two_holders(std::move(grants));
}

Verdict judge(std::vector<Operation> operations, size_t states_max, bool keys_may_go) {
  std::erase_if(operations, [](const Operation& op) {
    // A read of unknown outcome says nothing.
    return op.outcome == Operation::Outcome::refused || (op.outcome == Operation::Outcome::unknown && is_read(op));
  });
  std::sort(operations.begin(), operations.end(),
            [](const Operation& a, const Operation& b) { return a.called < b.called; });
  const Bounds bounds = {states_max, keys_may_go};
  std::optional<EngineModel> model;
  const bool has_runs = std::any_of(operations.begin(), operations.end(),
                                    [](const Operation& op) { return op.kind == Operation::Kind::run; });
  if (has_runs) model.emplace(protocol::slot_of(operations[0].key));
  EngineModel* const engine = model ? &*model : nullptr;
  const testing::UncountedTime uncounted;  // a search that uses all its states takes half a minute
  Search search(operations, bounds, engine);
  Verdict verdict;
  verdict.linearizable = search.go();
  verdict.gave_up = search.gave_up();
  if (!verdict.linearizable) verdict.explanation = explain(operations, bounds, engine);
  return verdict;
}

}  // namespace chainring::sim
