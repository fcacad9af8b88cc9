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
const std::string kResults = "results";  // its messages come from many slots
const std::string kLast = "last";

// Only this client listens there. Its neighbour publishes there, too.
std::string channel_of(size_t client) { return concat("talk:", client); }
std::string key_at(size_t index) { return concat("cached:", index); }
std::string events_of(const std::string& key) { return "__keyspace@0__:" + key; }

}  // namespace

void ListeningClient::opened() {
  set_up({"HELLO", "3"});
  set_up({"CLIENT", "TRACKING", "ON"});
  std::string* out = transport_.output(conn());
  if (out == nullptr) return;
  // Confirmed by pushes.
  opened_at_ = world_time_;
  channels_ = {kChannel, channel_of(plan_.id)};
  if (plan_.id % 2 == 1) channels_.insert(kResults);
  for (const std::string& channel : channels_)
    protocol::append_request(*out, std::vector<std::string_view>{"SUBSCRIBE", channel});
  protocol::append_request(*out, std::vector<std::string_view>{"PSUBSCRIBE", kEvents});
}

void ListeningClient::lost() {
  const bool must_stay = notebook_.subscribers_stay || world_time_ >= notebook_.no_errors_from;
  if (subscribed_at_ != kNever && must_stay && !is_at_failing_router())
    notebook_.complaints.push_back(concat("subscriber ", plan_.id, " was closed at ", world_time_));
  subscribed_at_ = kNever;
  heard_.clear();
  events_.clear();
  disorder_.clear();
  what_.reset();
  cached_.clear();
  last_heard_.clear();
  ++life_;
}

void ListeningClient::publish(const std::string& channel, const std::string& number) {
  what_ = Call::publish;
  note_call(channel, false);
  send({"PUBLISH", channel, concat(plan_.id, ".", life_, " ", number)});
}

void ListeningClient::note_call(std::string channel, bool is_event, bool may_follow_reply) {
  notebook_.publications[number_ + (is_event ? 1 : 0)] = {std::move(channel), is_event, may_follow_reply, world_time_};
}

// In a script, or in a transaction on one slot or on two.
void ListeningClient::publish_with_write(const std::string& number) {
  const std::string message = concat(plan_.id, ".", life_, " ", number);
  const uint64_t way = random_.below(3);
  what_ = Call::write;
  note_call(kResults, false);
  note_call(events_of(key_), true, way == 2);
  if (way == 0) {
    return send({"EVAL", "redis.call('SET', KEYS[1], ARGV[2]) redis.call('PUBLISH', ARGV[1], ARGV[2])", "1", key_,
                 kResults, message});
  }
  set_up({"MULTI"});
  if (way == 2) set_up({"EXISTS", key_at(kKeyCount)});
  set_up({"SET", key_, number});
  set_up({"PUBLISH", kResults, message});
  send({"EXEC"});
}

void ListeningClient::call() {
  const uint64_t choice = random_.below(100);
  number_ = 2 * ++notebook_.calls;  // the next number is that of its event
  const std::string number = concat(number_);
  if (talks_left_ > 0) {
    --talks_left_;
    return publish(channel_of(plan_.id), number);
  }
  if (choice < 2) talks_left_ = random_.below(kTalkMost);
  if (choice < 4) return publish(channel_of(plan_.id ^ 1), number);
  if (choice < 44) return publish(choice < 30 ? kChannel : kResults, number);
  key_ = key_at(random_.below(kKeyCount));
  if (choice < 53) return publish_with_write(number);
  if (choice < 57) {
    note_call(events_of(key_), true);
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
  number_ = 2 * ++notebook_.calls;
  if (says_last_) {
    what_ = left == 1 ? Call::write : Call::publish;
    key_ = key_at(0);
    if (left == 1) note_call(events_of(key_), true);
    notebook_.last_write_begun = true;
    says_last_ = left == 1;
    return send(left == 1 ? Command{"SET", key_, kLast} : Command{"PUBLISH", kChannel, kLast});
  }
  if (left == 0) check_nothing_missed();
  key_ = key_at(left);
  what_ = Call::compare;
  send({"GET", key_});
}

// Events have no numbers, so they are counted.
void ListeningClient::check_nothing_missed() {
  if (!disorder_.empty()) notebook_.complaints.push_back(disorder_);
  std::map<std::string, size_t> least, most;
  for (const auto& [number, one] : notebook_.publications) {
    const bool is_owed = one.called > subscribed_at_ && one.acknowledged != kNever;
    const bool is_too_old = one.acknowledged < opened_at_ && !one.may_follow_reply;
    if (one.is_event) {
      least[one.channel] += is_owed ? 1 : 0;
      most[one.channel] += is_too_old ? 0 : 1;
    } else if (heard_.contains(number) ? is_too_old : is_owed && channels_.contains(one.channel)) {
      notebook_.complaints.push_back(concat("subscriber ", plan_.id, is_owed ? " missed" : " heard the old",
                                            " message ", number, " of ", one.channel, ", which was acknowledged at ",
                                            one.acknowledged));
    }
  }
  for (const auto& [channel, count] : least) {
    if (events_[channel] >= count && events_[channel] <= most[channel]) continue;
    notebook_.complaints.push_back(concat("subscriber ", plan_.id, " heard ", events_[channel], " events of ", channel,
                                          " instead of ", count, " to ", most[channel]));
  }
}

void ListeningClient::take_reply(const protocol::ReplyValue& reply) {
  const Call what = *std::exchange(what_, std::nullopt);
  if (reply.kind == Kind::error) {
    static_cast<void>(accepts(reply));
    ++life_;  // what was published may come later
    return;
  }
  for (const uint64_t number : {number_, number_ + 1}) {
    const auto one = notebook_.publications.find(number);
    if (one != notebook_.publications.end()) one->second.acknowledged = world_time_;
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
    ++events_[push.items[2].text];
  } else if (what == "psubscribe") {
    subscribed_at_ = world_time_;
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
  const bool is_repeated = !heard_.insert(number).second;
  if (number <= last || is_repeated) {
    disorder_ = concat("client ", plan_.id, " heard message ", message, " of ", channel, " behind number ", last,
                       " of the same publisher, at ", world_time_);
    if (is_repeated || channel != kResults) notebook_.complaints.push_back(disorder_);
  }
  last = number;
}

}  // namespace chainring::sim
