// The leader runs requests on the committed locks, one after the other, and rolls them all back at the end. What each
// has changed goes into the log [leader-runs].
//
// The calls since the last keep() or discard() form a *unit*, which takes effect as a whole or not at all. Later units
// see the values that earlier ones have left. They do not see tokens, because those are drawn when the entry is
// applied.
//
// Thread-safety: none. Lifetime: within one turn, and only one at a time. The context is not owned and outlives it.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <set>
#include <string>
#include <vector>

#include "coordinator/locks/lock_context.h"
#include "engine/audience.h"
#include "engine/keyspace/undo.h"
#include "engine/script/host.h"
#include "protocol/command/lock_call.h"
#include "protocol/users/script_refusals.h"
#include "protocol/wire/lock_messages.h"

namespace chainring::coordinator {

class LockTrial final : private engine::ScriptHost, private engine::Pacer, private engine::Audience {
 public:
  // Thrown by any call that may change something. The unit has to be discarded then.
  struct Stop {
    enum class Why : uint8_t {
      refused,   // with `error`
      spans,     // a script needs keys that are no locks
      conflict,  // it needs the lock with `key_hash`, which is pinned or has an uncommitted change
    };
    Why why = Why::refused;
    std::string error = {};
    uint64_t key_hash = 0;
  };
  struct Kept {
    LockEffect effect;
    std::vector<protocol::LockMessage> messages;
    uint64_t added = 0;  // locks, and bytes: by how much the unit has made them more
    uint64_t added_bytes = 0;
  };
  struct Holding {
    bool exists = false;
    bool shared = false;
    bool by_owner = false;  // the owner that was asked for holds it
    uint64_t holders = 0;
  };

  // All units run at the lock time `now`.
  LockTrial(LockContext& context, Millis now);
  ~LockTrial() override;
  LockTrial(const LockTrial&) = delete;
  LockTrial& operator=(const LockTrial&) = delete;

  [[nodiscard]] Millis now() const { return now_; }

  // The scripts of this unit run as `user` [scripts-judged]. `write_refusal` has to be static; see engine::ScriptHost.
  void run_as(protocol::UserRef user, std::string_view write_refusal = {});
  // The calls that were refused since run_as().
  [[nodiscard]] const protocol::ScriptRefusals& refusals() const { return refusals_; }
  [[nodiscard]] const engine::FailedCalls& failed_calls() const { return failed_calls_; }
  // Runs a command of the engine, and returns its reply. `may_span`: its sender can begin it again over several slots.
  // Stops with a conflict at a shared lock to which this trial has added an owner.
  [[nodiscard]] std::string execute(const LockCommand& command, size_t reply_bytes_max, bool may_span = false);
  // REQUIRES: refuse_lock_step() has not refused it.
  [[nodiscard]] protocol::StepResult run_step(const protocol::Step& step);
  // Repeats what earlier steps have changed. REQUIRES: their locks are unchanged, and not pinned.
  void repeat(const LockChanges& earlier);
  // The locks that patterns of SORT have led to.
  [[nodiscard]] const std::set<LockKey>& found_by_steps() const { return found_by_steps_; }

  // These REQUIRE that the lock is not pinned. A lock that has expired is removed.
  [[nodiscard]] Holding look(uint8_t db, std::string_view name, std::string_view owner = {});
  [[nodiscard]] bool is_available(uint8_t db, std::string_view name, const protocol::LockCall& call);
  // The committed lock; nullptr when it is free. Stops with a conflict if this trial has changed it.
  [[nodiscard]] const Lock* committed(uint8_t db, std::string_view name);
  [[nodiscard]] uint64_t token_of(uint8_t db, std::string_view name, std::string_view owner);  // the same; 0: none
  // Stops with FENCED unless the grant stands [lock-guard].
  void check_guard(const LockCommand& guard);
  void grant(LockGrant grant);                                              // the last change of its unit
  void release(uint8_t db, std::string_view name, std::string_view owner);  // REQUIRES: the owner holds it
  void remove(uint8_t db, std::string_view name);
  [[nodiscard]] bool has_changed(uint8_t db, std::string_view name) const;  // in a unit that was kept

  // Ends the unit. Stops if it exceeds a limit.
  [[nodiscard]] Kept keep();
  void discard();

 private:
  // A lock as the units so far have left it.
  struct Changed {
    bool exists = false;
    bool shared = false;
    uint64_t bytes = 0;  // that it counts for the limits
  };
  using Changes = std::vector<std::pair<LockKey, Changed>>;

  // engine::ScriptHost, engine::Pacer, engine::Audience
  [[nodiscard]] bool leaves_for_all_slots() override;
  [[nodiscard]] const engine::Catalogue& catalogue() const override { return context_.host.scripts(); }
  [[nodiscard]] protocol::UserRef user() const override { return user_; }
  [[nodiscard]] std::string_view write_refusal() const override { return write_refusal_; }
  void refused(const protocol::Denial& denial) override { refusals_.note(denial); }
  void calls_failed(const engine::FailedCalls& failed) override { failed_calls_.append(failed); }
  [[nodiscard]] bool out_of_memory() const override { return space_.bytes() >= kLockBytesMax; }
  [[nodiscard]] size_t replicas() const override { return context_.host.replicas(); }
  [[nodiscard]] Status admit(std::string_view key, uint8_t db) override;
  void pace(size_t elements) override;
  [[nodiscard]] int64_t listeners(std::string_view, bool) override { return 0; }
  [[nodiscard]] bool takes_all() const override { return true; }

  [[nodiscard]] engine::ExecContext context_for(uint8_t db, size_t reply_bytes_max);
  [[nodiscard]] std::string call_engine(const LockCommand& command, size_t reply_bytes_max, bool may_span = false);
  void run(protocol::CommandId id, uint8_t db, std::span<const std::string_view> args);
  [[nodiscard]] Changed before_unit(uint8_t db, std::string_view name) const;
  [[nodiscard]] uint64_t count_holders(uint8_t db, std::string_view name);  // of a shared lock
  [[nodiscard]] bool has_only_grants(uint8_t db, std::string_view name);    // REQUIRES: the lock is a hash
  [[nodiscard]] bool lacks_token(uint8_t db, std::string_view name) const;
  [[nodiscard]] Changes collect(Kept& kept);
  void measure(const LockKey& key, Changed& lock, LockEffect& effect);
  void begin_unit();

  LockContext& context_;
  LockSpace& space_;
  engine::Database& database_;
  const Millis now_;
  engine::Undo kept_;
  boost::unordered_flat_map<LockKey, Changed> changed_;
  int64_t added_ = 0;  // by the units that were kept; negative when they have freed more
  int64_t added_bytes_ = 0;
  std::set<LockKey> lacking_tokens_;  // shared locks in which a new owner has a stand-in for its token
  std::string scratch_;
  std::set<LockKey> found_by_steps_;
  // Of the unit.
  protocol::UserRef user_;
  std::string_view write_refusal_;
  protocol::ScriptRefusals refusals_;
  engine::FailedCalls failed_calls_;
  engine::Undo undo_;
  engine::Ops ops_;
  std::optional<LockGrant> grant_;
  std::optional<Stop> stop_;  // that a script has met
  size_t elements_ = 0;
  size_t step_reply_bytes_ = 0;
  bool may_span_ = false;
  bool runs_steps_ = false;
};

}  // namespace chainring::coordinator
