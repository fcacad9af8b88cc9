// What follows an execution: its ops become a record, those who watch, cache or wait for its keys hear of it, and its
// reply and messages leave when the records that they rest on are committed [one-record, reply-waits].
//
// Pure. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it.
#pragma once

#include "base/settings/keyspace_events.h"
#include "engine/audience.h"
#include "node/execution/script_calls.h"
#include "node/keys/blocking_commands.h"
#include "node/keys/watches.h"
#include "node/store/outbox.h"

namespace chainring::node {

class Committer {
 public:
  Committer(DatabaseRef database, Chains& chains, Watches& watches, BlockingCommands& blocking)
      : database_(database), chains_(chains), watches_(watches), blocking_(blocking) {}
  // `audience` counts the listeners of channels. `observer` is notified of reads, changes and messages. Not owned.
  void use_listeners(engine::Audience& audience, KeyObserver& observer, MessageCarrier& carrier) {
    carrier_ = &carrier;
    audience_ = &audience;
    observer_ = &observer;
  }
  [[nodiscard]] engine::Audience* audience() const { return audience_; }

  // ---- records. REQUIRES: this member heads the slots, and the database has applied the ops.

  // Makes a record of a request's ops, if it has any, and answers it as reply_when() does. The record takes long ops
  // out of `ops`.
  void settle(const RequestContext& requested, Millis time, engine::Ops& ops, std::span<const uint64_t> key_hashes,
              std::string& reply, const std::string* joined = nullptr);
  // The same for the ops of several requests to one slot. The record settles the retries of all [group-decision].
  // REQUIRES: there are ops, and a request.
  struct Answered {
    const RequestContext* requested;
    std::string* reply;
  };
  void settle_together(std::span<const Answered> answers, Millis time, engine::Ops& ops,
                       std::span<const uint64_t> key_hashes);
  // Makes a record that answers no request. No keys: the whole slot. REQUIRES: the ops were applied last.
  Sequence append(Slot slot, Millis now, std::string_view ops, std::span<const uint64_t> key_hashes);
  // The same for ops that drop keys which have expired or are evicted. Listeners hear of the event.
  void append_removals(const engine::Ops& ops, Millis now, KeyspaceEvent event);
  // Makes a record of messages alone, and answers the request if that has a receiver [messages-kept].
  void publish(const RequestContext& requested, std::span<protocol::SlotMessage> messages, std::string_view reply);
  [[nodiscard]] std::vector<uint64_t> keys_of(std::string_view ops) const;

  // ---- replies and messages

  // The record for which an answer without a record of its own waits. No keys: the whole slot.
  [[nodiscard]] Sequence rests_on(const RequestContext& requested, std::span<const uint64_t> key_hashes);
  // Answers a request that has changed nothing, when the record `needs` is committed.
  void answer(const RequestContext& requested, Sequence needs, std::string reply);
  // Answers by an error instead of executing; a retry gets the same answer.
  void refuse(const RequestContext& requested, std::string_view error);
  // Checks whether a numbered write has run before. The caller executes it only when the result is `fresh`. When the
  // result is `known`, this call has answered it.
  [[nodiscard]] SlotDeduplication::Verdict answer_retry(Slot slot, Incarnation sender, uint64_t number,
                                                        SlotDeduplication::Sent sent, const Destination& to);
  // Sends the message when the record `needs` is committed.
  void send_when(Slot slot, Sequence needs, const Destination& to, std::string_view message);
  // The same, but a long reply is taken away instead of copied.
  void reply_when(Slot slot, Sequence needs, const Destination& to, std::string& reply);
  // Sends a reply that covers `slots`, when the present records of those that were looked at are committed.
  void reply_over(std::vector<protocol::SlotRange> slots, protocol::SlotRange looked_at, const Destination& to,
                  const std::string& reply);
  // Tells the sender what a script has read and called, as far as it wants to know. Call it before the answer.
  void tell_calls(RequestContext& requested, const ScriptCalls& script, const protocol::Placement& placement);
  [[nodiscard]] Outbox& outbox() { return outbox_; }
  [[nodiscard]] const Outbox& outbox() const { return outbox_; }

 private:
  [[nodiscard]] std::string encode_joined(std::span<const Answered> answers);
  // Sets the record's ops so that the chain can keep them without a copy, and returns their owner.
  [[nodiscard]] std::shared_ptr<const std::string> take_long_ops(engine::Ops& ops, LocalRecord& record);
  // `changes` are the record's ops, which may lack a borrowed text.
  Sequence append(const LocalRecord& record, std::string_view changes, Origin by);
  void note_answer(const RequestContext& requested, Sequence needs, std::string_view reply);  // it changed nothing
  void note_read(const RequestContext& requested, std::span<const uint64_t> key_hashes);
  // The messages of the slot's next record, to begin with those among these ops.
  [[nodiscard]] RecordMessages messages_in(Slot slot, std::string_view ops) const;
  // Like append(). If the record keeps messages, it clears `record.request`, because the head has to answer.
  Sequence append_with(RecordMessages messages, LocalRecord& record, std::string_view changes, Origin by);
  Sequence append_with_messages(LocalRecord& record, std::string_view changes, Origin by);
  // Like send_when(), for a record that may have messages [reply-follows-message].
  void reply_after_messages(Slot slot, Sequence record, const Destination& to, std::string_view reply);
  void carry_when(Slot slot, Sequence record, const Destination& to, std::string_view reply);

  DatabaseRef database_;
  Chains& chains_;
  Watches& watches_;
  BlockingCommands& blocking_;
  engine::Audience* audience_ = nullptr;
  KeyObserver* observer_ = nullptr;
  MessageCarrier* carrier_ = nullptr;
  Outbox outbox_;
};

}  // namespace chainring::node
