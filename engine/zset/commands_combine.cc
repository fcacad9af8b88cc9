// Sorted sets: unions, intersections and differences.
#include <algorithm>
#include <cmath>
#include <vector>

#include "base/text.h"
#include "engine/arguments.h"
#include "engine/set/set_value.h"
#include "engine/zset/handlers.h"
#include "engine/zset/score.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

enum class Combination { unite, intersect, subtract };
enum class Aggregate { sum, min, max, count };
enum class Output { reply, stored, counted };

// A sorted set, or a plain set, whose members have the score 1.
class Source {
 public:
  Source() = default;
  // REQUIRES: the entry has a set of either kind, or is nullptr.
  Source(const Call& call, const Entry* entry) : context_(&call.store.context()) {
    if (entry == nullptr) return;
    if (entry->type() == ValueType::zset) {
      zset_ = Zset(entry);
    } else {
      set_ = entry->value();
    }
  }

  [[nodiscard]] uint64_t size() const { return set_.data == nullptr ? zset_.size() : SetValue::size(set_); }
  [[nodiscard]] std::optional<double> score(std::string_view member) const {
    if (set_.data == nullptr) return zset_.score(member);
    return SetValue(*context_, set_).contains(member) ? std::optional(1.0) : std::nullopt;
  }
  // Calls visit(member, score) for each member, until it returns false.
  template <class Visit>
  void visit_while(bool backwards, Visit&& visit) const {
    if (set_.data == nullptr) return zset_.visit_while({0, zset_.size()}, backwards, visit);
    SetIterator members(set_);
    for (std::string_view member; members.next(member) && visit(member, 1.0);) continue;
  }

  double weight = 1;

 private:
  const ValueContext* context_ = nullptr;
  Zset zset_;
  Value set_;  // of a plain set
};

struct CombineQuery {
  Combination combination = Combination::unite;
  Output result = Output::reply;
  Aggregate aggregate = Aggregate::sum;
  bool with_scores = false;
  uint64_t limit = UINT64_MAX;
  std::vector<Source> sources = {};

  [[nodiscard]] bool parse(Call& call, size_t numkeys);
  [[nodiscard]] double join(double a, double b) const;
  // What a member with this score contributes. It is not a number for infinity times 0.
  [[nodiscard]] double weighted(const Source& source, double score) const {
    return aggregate == Aggregate::count ? source.weight : source.weight * score;
  }

 private:
  [[nodiscard]] bool read_sources(Call& call, size_t first_key, size_t keys);
  // Reads an option, and moves `at` behind it. Returns false with the error written.
  [[nodiscard]] bool parse_option(Call& call, size_t& at);
};

double zero_if_nan(double score) { return std::isnan(score) ? 0 : score; }

double CombineQuery::join(double a, double b) const {
  if (aggregate == Aggregate::min) return b < a ? b : a;
  if (aggregate == Aggregate::max) return b > a ? b : a;
  return zero_if_nan(a + b);  // of two infinities
}

bool CombineQuery::read_sources(Call& call, size_t first_key, size_t keys) {
  sources.resize(keys);
  for (size_t i = 0; i < keys; ++i) {
    const Entry* entry = call.find_to_read(call.key(first_key + i));
    const bool is_set = entry != nullptr && entry->type() == ValueType::set;
    if (!is_set && !call.is_type_or_absent(entry, ValueType::zset)) return false;
    sources[i] = Source(call, entry);
  }
  return true;
}

bool CombineQuery::parse_option(Call& call, size_t& at) {
  const size_t left = call.args.size() - at;
  const bool has_scores = combination != Combination::subtract && result != Output::counted;
  if (has_scores && left > sources.size() && call.option(at, "weights")) {
    for (Source& source : sources) {
      const auto weight = parse_score(call.args[++at]);
      if (!weight) return refuse(call, "ERR weight value is not a float");
      source.weight = *weight;
    }
  } else if (has_scores && left >= 2 && call.option(at, "aggregate")) {
    ++at;
    if (call.option(at, "sum")) {
      aggregate = Aggregate::sum;
    } else if (call.option(at, "min")) {
      aggregate = Aggregate::min;
    } else if (call.option(at, "max")) {
      aggregate = Aggregate::max;
    } else if (call.option(at, "count")) {
      aggregate = Aggregate::count;
    } else {
      return refuse(call, protocol::errors::kSyntax);
    }
  } else if (result == Output::reply && call.option(at, "withscores")) {
    with_scores = true;
  } else if (result == Output::counted && left >= 2 && call.option(at, "limit")) {
    if (!parse_at_least(call, ++at, 0, "ERR LIMIT can't be negative", limit)) return false;
    if (limit == 0) limit = UINT64_MAX;
  } else {
    return refuse(call, protocol::errors::kSyntax);
  }
  ++at;
  return true;
}

bool CombineQuery::parse(Call& call, size_t numkeys) {
  int64_t keys = 0;
  if (!call.integer(numkeys, keys)) return false;
  if (keys < 1) return refuse(call, concat("ERR at least 1 input key is needed for '", call.command.name, "' command"));
  const size_t first_key = numkeys + 1;
  if (static_cast<uint64_t>(keys) > call.args.size() - first_key) return refuse(call, protocol::errors::kSyntax);
  if (!read_sources(call, first_key, static_cast<size_t>(keys))) return false;
  for (size_t at = first_key + static_cast<size_t>(keys); at < call.args.size();) {
    if (!parse_option(call, at)) return false;
  }
  return true;
}

// Calls take(member, score) for every member that all sources have, until it returns false.
template <class Take>
void intersect(Call& call, const CombineQuery& query, Take&& take) {
  const Source& smallest = query.sources.front();
  // Like Redis, ZINTERCARD begins with the highest scores, so that it reaches its LIMIT as early.
  smallest.visit_while(query.result == Output::counted, [&](std::string_view member, double first_score) {
    double score = zero_if_nan(query.weighted(smallest, first_score));
    for (size_t i = 1; i < query.sources.size(); ++i) {
      call.step();
      const auto other = query.sources[i].score(member);
      if (!other) return true;
      score = query.join(score, query.weighted(query.sources[i], *other));
    }
    return take(member, score);
  });
}

void combine(Call& call, const CombineQuery& query, NewZset& made) {
  if (query.combination == Combination::intersect) {
    intersect(call, query, [&](std::string_view member, double score) {
      made->set(member, score);
      return true;
    });
  } else if (query.combination == Combination::unite) {
    for (const Source& source : query.sources) {
      source.visit_while(false, [&](std::string_view member, double score) {
        call.step();
        const ZsetItem* other = made->find(member);
        const double value = zero_if_nan(query.weighted(source, score));
        made->set(member, other == nullptr ? value : query.join(other->score(), value));
        return true;
      });
    }
  } else {
    query.sources.front().visit_while(false, [&](std::string_view member, double score) {
      for (size_t i = 1; i < query.sources.size(); ++i) {
        call.step();
        if (query.sources[i].score(member)) return true;
      }
      made->set(member, score);
      return true;
    });
  }
}

void run_combination(Call& call, Combination combination, Output result) {
  CombineQuery query{.combination = combination, .result = result};
  if (!query.parse(call, result == Output::stored ? 2 : 1)) return;
  if (combination != Combination::subtract) {  // in this order Redis adds scores up
    std::stable_sort(query.sources.begin(), query.sources.end(),
                     [](const Source& a, const Source& b) { return a.size() < b.size(); });
  }
  if (result == Output::counted) {
    uint64_t count = 0;
    intersect(call, query, [&](std::string_view, double) { return ++count < query.limit; });
    return call.reply.integer(static_cast<int64_t>(count));
  }
  NewZset made(call.store);
  combine(call, query, made);
  if (result == Output::stored) return store_members(call, call.key(1), made);
  MembersReply reply(call, made->size(),
                     query.with_scores ? MembersReply::with_scores(call) : MembersReply::Scores::none);
  made.view().visit_all([&](std::string_view member, double score) { reply.add(member, score); });
  static_cast<void>(reply.finish());
}

void zunion(Call& call) { run_combination(call, Combination::unite, Output::reply); }
void zinter(Call& call) { run_combination(call, Combination::intersect, Output::reply); }
void zdiff(Call& call) { run_combination(call, Combination::subtract, Output::reply); }
void zunionstore(Call& call) { run_combination(call, Combination::unite, Output::stored); }
void zinterstore(Call& call) { run_combination(call, Combination::intersect, Output::stored); }
void zdiffstore(Call& call) { run_combination(call, Combination::subtract, Output::stored); }
void zintercard(Call& call) { run_combination(call, Combination::intersect, Output::counted); }

}  // namespace

void register_zset_combine_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::zdiff, zdiff);
  dispatch.add(CommandId::zdiffstore, zdiffstore);
  dispatch.add(CommandId::zinter, zinter);
  dispatch.add(CommandId::zintercard, zintercard);
  dispatch.add(CommandId::zinterstore, zinterstore);
  dispatch.add(CommandId::zunion, zunion);
  dispatch.add(CommandId::zunionstore, zunionstore);
}

}  // namespace chainring::engine
