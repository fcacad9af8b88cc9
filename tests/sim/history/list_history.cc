#include "tests/sim/history/list_history.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

using Outcome = Operation::Outcome;
using List = std::vector<std::string>;

class Judgement {
 public:
  explicit Judgement(const std::vector<ListTransaction>& transactions)
      : transactions_(transactions), happened_(transactions.size()), behind_(transactions.size()) {}

  std::optional<std::string> run() {
    for (size_t i = 0; i < transactions_.size(); ++i) {
      happened_[i] = transactions_[i].outcome == Outcome::returned;
      for (const auto& step : transactions_[i].steps) {
        if (!step.appended.empty()) appended_by_[{step.list, step.appended}] = i;
      }
    }
    if (auto wrong = find_orders()) return wrong;
    add_dependencies();
    add_real_time();
    return find_cycle();
  }

 private:
  // The longest state of each list that was read. All other reads are beginnings of it.
  std::optional<std::string> find_orders() {
    for_each_read([&](size_t, const ListTransaction::Step& step) {
      List& longest = lists_[step.list];
      if (step.found.size() > longest.size()) longest = step.found;
    });
    std::optional<std::string> wrong;
    for_each_read([&](size_t reader, const ListTransaction::Step& step) {
      const List& longest = lists_[step.list];
      if (std::equal(step.found.begin(), step.found.end(), longest.begin())) return;
      wrong = concat(step.list, " was read in two orders, one by ", told(reader));
    });
    if (wrong) return wrong;
    for (const auto& [name, values] : lists_) {
      std::set<std::string> seen;
      for (const std::string& value : values) {
        const auto by = appended_by_.find({name, value});
        if (by == appended_by_.end()) return concat(name, " has a value that nobody appended: ", value);
        if (!seen.insert(value).second) return concat(name, " has a value twice: ", value);
        if (transactions_[by->second].outcome == Outcome::refused) {
          return concat(name, " has a value of a transaction that was refused: ", told(by->second));
        }
        happened_[by->second] = true;
      }
    }
    return std::nullopt;
  }

  template <class Visit>
  void for_each_read(Visit&& visit) const {
    for (size_t i = 0; i < transactions_.size(); ++i) {
      if (transactions_[i].outcome != Outcome::returned) continue;
      for (const auto& step : transactions_[i].steps) {
        if (step.appended.empty()) visit(i, step);
      }
    }
  }

  void order(size_t before, size_t after) {
    if (before != after) behind_[before].push_back(after);
  }

  // Who appended stands before who read it or appended behind it; who read stands before who appended later.
  void add_dependencies() {
    for (const auto& [name, values] : lists_) {
      for (size_t i = 1; i < values.size(); ++i) order(writer(name, values[i - 1]), writer(name, values[i]));
    }
    for_each_read([&](size_t reader, const ListTransaction::Step& step) {
      const List& all = lists_.at(step.list);
      if (!step.found.empty()) order(writer(step.list, step.found.back()), reader);
      if (step.found.size() < all.size()) return order(reader, writer(step.list, all[step.found.size()]));
      for (const size_t unseen : never_read(step.list)) order(reader, unseen);
    });
  }

  [[nodiscard]] size_t writer(const std::string& list, const std::string& value) const {
    return appended_by_.at({list, value});
  }

  // Transactions that happened, and whose value in this list no read has found.
  [[nodiscard]] const std::vector<size_t>& never_read(const std::string& list) {
    const auto [known, added] = never_read_.try_emplace(list);
    if (!added) return known->second;
    const List& all = lists_.at(list);
    for (const auto& [what, by] : appended_by_) {
      const bool found = std::find(all.begin(), all.end(), what.second) != all.end();
      if (what.first == list && happened_[by] && !found) known->second.push_back(by);
    }
    return known->second;
  }

  void add_real_time() {
    for (size_t i = 0; i < transactions_.size(); ++i) {
      const std::optional<size_t> earlier = transactions_[i].follows;
      if (earlier && happened_[i] && transactions_[*earlier].outcome == Outcome::returned) order(*earlier, i);
      if (transactions_[i].outcome != Outcome::returned) continue;
      for (size_t j = 0; j < transactions_.size(); ++j) {
        if (happened_[j] && transactions_[i].returned < transactions_[j].called) order(i, j);
      }
    }
  }

  std::optional<std::string> find_cycle() {
    enum class Mark : uint8_t { fresh, open, done };
    std::vector<Mark> marks(transactions_.size(), Mark::fresh);
    struct Visit {
      size_t at, next;
    };
    for (size_t first = 0; first < transactions_.size(); ++first) {
      if (marks[first] != Mark::fresh) continue;
      std::vector<Visit> path = {{first, 0}};
      marks[first] = Mark::open;
      while (!path.empty()) {
        Visit& here = path.back();
        if (here.next == behind_[here.at].size()) {
          marks[here.at] = Mark::done;
          path.pop_back();
          continue;
        }
        const size_t next = behind_[here.at][here.next++];
        if (marks[next] == Mark::open) {
          std::string text = "these transactions each come before the next, and the last before the first:";
          const auto from = std::find_if(path.begin(), path.end(), [next](const Visit& one) { return one.at == next; });
          for (auto one = from; one != path.end(); ++one) append_text(text, "\n  ", told(one->at));
          return text;
        }
        if (marks[next] != Mark::fresh) continue;
        marks[next] = Mark::open;
        path.push_back({next, 0});
      }
    }
    return std::nullopt;
  }

  [[nodiscard]] std::string told(size_t index) const {
    const ListTransaction& one = transactions_[index];
    std::string text = concat("client ", one.client, " from ", one.called, " to ",
                              one.returned == kNever ? std::string("?") : concat(one.returned), ":");
    for (const auto& step : one.steps) {
      append_text(text, " ", step.list);
      if (!step.appended.empty()) {
        append_text(text, "+", step.appended);
      } else {
        append_text(text, "=", step.found.size(), step.found.empty() ? "" : " up to ",
                    step.found.empty() ? std::string() : step.found.back());
      }
    }
    return text;
  }

  const std::vector<ListTransaction>& transactions_;
  std::vector<bool> happened_;
  std::vector<std::vector<size_t>> behind_;  // of each transaction, those that come later
  std::map<std::pair<std::string, std::string>, size_t> appended_by_;
  std::map<std::string, List> lists_;
  std::map<std::string, std::vector<size_t>> never_read_;
};

}  // namespace

ListTransaction expiry_of(const std::string& key) { return {0, {{key, "expiry"}}}; }

ListTransaction::Step sighting_of(const std::string& key, bool is_there) {
  return {key, {}, is_there ? List() : List{"expiry"}};
}

std::optional<std::string> judge_lists(const std::vector<ListTransaction>& transactions) {
  return Judgement(transactions).run();
}

}  // namespace chainring::sim
