#include "tests/sim/clients/listening_client.h"

#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

using Kind = protocol::ReplyValue::Kind;

// More than it takes until a router carries a channel by itself [channel-order].
constexpr uint64_t kTalkMost = 80;
constexpr size_t kKeyCount = 24;  // so many that a change that a client is not told of is seldom covered by a later one
const std::string kChannel = "news";
const std::string kEvents = "__keyspace@0__:cached:*";
const std::string kLast = "last";

// Only this client listens there. Its neighbour publishes there, too.
std::string channel_of(size_t client) { return concat("talk:", client); }
std::string key_at(size_t index) { return concat("cached:", index); }

}  // namespace

void ListeningClient::opened() {
  set_up({"HELLO", "3"});
  set_up({"CLIENT", "TRACKING", "ON"});
  std::string* out = transport_.output(conn());
  if (out == nullptr) return;
  // Confirmed by pushes.
  protocol::append_request(*out, std::vector<std::string_view>{"SUBSCRIBE", kChannel, channel_of(plan_.id)});
  protocol::append_request(*out, std::vector<std::string_view>{"PSUBSCRIBE", kEvents});
}

void ListeningClient::lost() {
  what_.reset();
  cached_.clear();
  last_heard_.clear();
  ++life_;
}

void ListeningClient::publish(const std::string& channel, const std::string& number) {
  what_ = Call::publish;
  send({"PUBLISH", channel, concat(plan_.id, ".", life_, " ", number)});
}

void ListeningClient::call() {
  const uint64_t choice = random_.below(100);
  const std::string number = concat(notebook_.calls++);
  if (talks_left_ > 0) {
    --talks_left_;
    return publish(channel_of(plan_.id), number);
  }
  if (choice < 2) talks_left_ = random_.below(kTalkMost);
  if (choice < 4) return publish(channel_of(plan_.id ^ 1), number);
  if (choice < 50) return publish(kChannel, number);
  key_ = key_at(random_.below(kKeyCount));
  if (choice < 57) {
    what_ = Call::write;
    return send({"SET", key_, number});
  }
  // Who has it cached does not ask.
  for (size_t i = 0; i < kKeyCount && cached_.contains(key_); ++i) key_ = key_at(i);
  what_ = Call::read;
  send({"GET", key_});
}

size_t ListeningClient::last_call_count() const { return says_last_ ? 2 : kKeyCount; }

void ListeningClient::last_call(size_t left) {
  if (says_last_) {
    what_ = left == 1 ? Call::write : Call::publish;
    key_ = key_at(0);
    notebook_.last_write_begun = true;
    says_last_ = left == 1;
    return send(left == 1 ? Command{"SET", key_, kLast} : Command{"PUBLISH", kChannel, kLast});
  }
  key_ = key_at(left);
  what_ = Call::compare;
  send({"GET", key_});
}

void ListeningClient::take_reply(const protocol::ReplyValue& reply) {
  const Call what = *std::exchange(what_, std::nullopt);
  if (reply.kind == Kind::error) {
    static_cast<void>(accepts(reply));
    ++life_;  // what was published may come later
    return;
  }
  if (what == Call::read) cached_.emplace(key_, reply.text);
  if (what != Call::compare) return;
  const auto cached = cached_.find(key_);
  if (cached == cached_.end() || cached->second == reply.text) return;
  notebook_.complaints.push_back(concat("client ", plan_.id, " was not told that ", key_, " has changed: it has ",
                                        cached->second, " and finds ", reply.text));
}

void ListeningClient::take_push(const protocol::ReplyValue& push) {
  if (push.items.size() < 2) return;
  const std::string& what = push.items[0].text;
  if (what == "invalidate") {
    if (push.items[1].kind == Kind::null) cached_.clear();
    for (const protocol::ReplyValue& key : push.items[1].items) cached_.erase(key.text);
  } else if (what == "message" && push.items.size() == 3) {
    take_message(push.items[1].text, push.items[2].text);
  } else if (what == "pmessage" && push.items.size() == 4) {
    if (notebook_.last_write_begun) heard_event_ = true;
  }
}

void ListeningClient::take_message(const std::string& channel, const std::string& message) {
  if (message == kLast) {
    heard_message_ = true;
    return;
  }
  const size_t space = message.find(' ');
  const uint64_t number = parse_uint(message.substr(space + 1)).value_or(0);
  uint64_t& last = last_heard_[concat(channel, " ", message.substr(0, space))];
  if (number <= last) {
    notebook_.complaints.push_back(concat("client ", plan_.id, " heard message ", message, " of ", channel,
                                          " behind number ", last, " of the same publisher"));
  }
  last = number;
}

}  // namespace chainring::sim
