// For tests of chains: a few members, links between them that can lose messages, and a very simple coordinator. Every
// slot has the same chain.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/text.h"
#include "node/chain/chain.h"

#include <catch2/catch.hpp>

namespace chainring::node::chain_tests {

// Keeps the ops of each slot in the order in which they were applied. For the head, execute() adds them.
class Log final : public ChainObserver, public AnswerSink {
 public:
  // The copy of a slot is the list of its ops, sent at once.
  uint32_t copy_out(Slot slot, engine::CopyCursor& cursor, size_t, std::string& ops) override {
    cursor.db = engine::CopyCursor::kEnd;
    for (const std::string& one : applied[slot]) append_op(ops, one);
    return 0;
  }
  void copy_ops(Slot, engine::CopyCursor&, std::string_view, std::string&) override {}
  // In the format that engine::whole_ops() reads.
  static void append_op(std::string& out, std::string_view text) {
    engine::append_op(out, {engine::OpCode::set, 0, {}, text});
  }

  bool lacks_dictionary = false;  // for the next ops
  Status apply(Slot slot, std::string_view ops) override {
    if (!ops.empty() && std::exchange(lacks_dictionary, false)) return {ErrorCode::not_found, "no dictionary"};
    if (ops == "poison") return Status(ErrorCode::corrupt, "poison");
    if (!ops.empty() && ops[0] == static_cast<char>(engine::OpCode::set)) return apply_copy(slot, ops);
    applied[slot].emplace_back(ops);
    return Status();
  }
  void committed(Slot slot, Sequence sequence) override { commits[slot] = sequence; }
  bool answer_for(MemberId head, const WriteAnswer& answer) override {
    if (!reaches_senders) return false;
    answers.push_back(concat("tail for ", head, ": ", answer.request, ' ', answer.reply.substr(0, 3)));
    return true;
  }
  void answer_as_head(const WriteAnswer& answer, bool committed) override {
    answers.push_back(concat("head: ", answer.request, ' ', committed ? answer.reply.substr(0, 3) : "unsettled"));
  }
  void dropped(Slot slot, bool) override {
    applied.erase(slot);
    commits.erase(slot);
    ++drops;
  }
  Status apply_copy(Slot slot, std::string_view ops) {
    for (ByteReader reader(ops); !reader.complete();) {
      engine::Op op;
      reader(op);
      if (reader.failed()) return Status(ErrorCode::corrupt, "no copy");
      applied[slot].emplace_back(op.payload);
    }
    return Status();
  }
  std::map<Slot, std::vector<std::string>> applied;
  std::map<Slot, Sequence> commits;
  int drops = 0;
  bool reaches_senders = true;
  std::vector<std::string> answers;  // to routers' writes
};

struct Member {
  MemberId id = 0;
  Log log;
  Chains chains{log};

  Member() { chains.answer_by(log); }
  bool alive = true;
};

class ChainWorld {
 public:
  explicit ChainWorld(size_t members) {
    for (size_t i = 0; i < members; ++i) {
      members_.push_back(std::make_unique<Member>());
      members_.back()->id = static_cast<MemberId>(i + 1);
    }
    pass(0);
  }

  Member& member(MemberId id) { return *members_[id - 1]; }
  size_t size() const { return members_.size(); }

  // Makes a newer table, which no member has seen yet.
  void publish(Epoch epoch, std::vector<MemberId> chain, Epoch next_epoch = 0, std::vector<MemberId> next = {},
               std::vector<MemberId> goal = {}) {
    message_.cluster_id = 1;
    message_.copies = copies;
    ++message_.version;
    message_.members.clear();
    for (const auto& known : members_) {
      protocol::TableMember listed;
      listed.id = known->id;
      listed.name = concat("n", known->id);
      listed.incarnation = known->id;
      listed.host = "127.0.0.1";
      listed.port = static_cast<uint16_t>(7400 + known->id);
      message_.members.push_back(listed);
    }
    message_.ranges = {{0, kSlotCount - 1, epoch, std::move(chain), next_epoch, std::move(next), std::move(goal)}};
  }
  const protocol::TableRange& range() const { return message_.ranges[0]; }
  std::vector<protocol::TableRange>& ranges() { return message_.ranges; }
  void show(MemberId id) {
    if (!member(id).alive) return;
    const auto table = ring::Table::from_message(message_);
    REQUIRE(table.ok());
    const Status applied = member(id).chains.membership().apply_table(*table, id, 1);
    INFO(applied.message());
    REQUIRE(applied.ok());
    pump(id);
  }
  void show_all() {
    for (const auto& known : members_) show(known->id);
  }

  // Brings the first chain into force on all members.
  void found(std::vector<MemberId> chain) {
    publish(0, {}, 1, chain);
    show_all();
    publish(1, std::move(chain));
    show_all();
  }

  Sequence execute(MemberId head, Slot slot, const std::string& ops, std::vector<uint64_t> keys = {7},
                   Incarnation sender = 0, uint64_t number = 0, uint64_t answered_below = 0,
                   std::string_view reply = "+OK\r\n", uint64_t request = 0) {
    Member& at = member(head);
    at.log.applied[slot].push_back(ops);
    LocalRecord record;
    record.slot = slot;
    record.sender = sender;
    record.number = number;
    record.answered_below = answered_below;
    record.request = request;
    record.time = 1;
    record.key_hashes = keys;
    record.reply = reply;
    record.ops = ops;
    const Sequence sequence = at.chains.append(record);
    pump(head);
    return sequence;
  }

  // Moves all members' clocks on. No two of them show the same time.
  void pass(Micros time) {
    now_ += time;
    for (const auto& known : members_) known->chains.note_time(now_ + known->id * 1000 * kMicrosPerSecond);
  }

  // Puts a member's messages on the links.
  void pump(MemberId id) {
    member(id).chains.copy([](MemberId) { return size_t{1} << 20; });
    for (ChainMessage& message : member(id).chains.take_messages()) {
      if (message.tail != nullptr) message.payload.append(message.tail->view());
      links_[{id, message.to}].push_back(std::move(message));
    }
  }
  bool pending() const {
    return std::any_of(links_.begin(), links_.end(), [](const auto& link) { return !link.second.empty(); });
  }
  std::vector<std::pair<MemberId, MemberId>> busy_links() const {
    std::vector<std::pair<MemberId, MemberId>> busy;
    for (const auto& [way, queue] : links_) {
      if (!queue.empty()) busy.push_back(way);
    }
    return busy;
  }
  void deliver_one(std::pair<MemberId, MemberId> way) {
    ChainMessage message = std::move(links_[way].front());
    links_[way].pop_front();
    if (!member(way.second).alive) return;
    Chains& to = member(way.second).chains;
    const Status taken = to.on_frame(way.first, message.type, message.payload);
    REQUIRE(taken.ok());
    pump(way.second);
  }
  // Everything, acknowledgements that wait for others included.
  void deliver_all() {
    do {
      while (pending()) deliver_one(busy_links().front());
      pass((Acknowledgements::kPredecessorsMax + 1) * Acknowledgements::kWait);
      for (const auto& known : members_) {
        if (known->alive) pump(known->id);
      }
    } while (pending());
  }
  // Breaks the link between two members, with all messages on it in both directions, and brings it up again.
  void break_link(MemberId dialler, MemberId other) {
    links_[{dialler, other}].clear();
    links_[{other, dialler}].clear();
    if (!member(dialler).alive || !member(other).alive) return;
    member(dialler).chains.link_up(other);
    pump(dialler);
    member(other).chains.acknowledgements().repeat_reports_to(dialler);
    member(other).chains.learner().ask();
    pump(other);
  }
  void clear_links() { links_.clear(); }

  uint32_t copies = 3;  // in later tables

 private:
  std::vector<std::unique_ptr<Member>> members_;
  protocol::TableMessage message_;
  Micros now_ = 0;
  std::map<std::pair<MemberId, MemberId>, std::deque<ChainMessage>> links_;
};

}  // namespace chainring::node::chain_tests
