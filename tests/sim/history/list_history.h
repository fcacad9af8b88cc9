// Histories of transactions that append to several lists and read them, and a checker for strict serializability: it
// looks for a cycle among the transactions, as Elle does (Kingsbury and Alvaro, 2020). A list tells the order of its
// writers, since every value is appended once.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "tests/sim/history/history.h"

namespace chainring::sim {

// Uses each list once: it appends a value that nobody else appends, or reads the whole list.
struct ListTransaction {
  struct Step {
    std::string list;
    std::string appended;                 // empty: it reads
    std::vector<std::string> found = {};  // what it read; when it has returned
  };
  size_t client = 0;
  std::vector<Step> steps;
  Micros called = 0;
  Micros returned = kNever;
  Operation::Outcome outcome = Operation::Outcome::unknown;
  std::optional<size_t> follows = {};  // the index of a transaction that came before it in the same pipeline
};

// A key that is set once and then expires counts as a list: it is empty while the key is there, and the expiry appends
// to it, at any time. expiry_of() is that transaction, and sighting_of() is a read of the key. REQUIRES: the key was
// set before the read was called.
[[nodiscard]] ListTransaction expiry_of(const std::string& key);
[[nodiscard]] ListTransaction::Step sighting_of(const std::string& key, bool is_there);

// Returns what is wrong, or nothing: lists that differ in their order, values of transactions that did not happen, and
// cycles. What was acknowledged and then lost, or done by half, is a cycle with a later read.
[[nodiscard]] std::optional<std::string> judge_lists(const std::vector<ListTransaction>& transactions);

}  // namespace chainring::sim
