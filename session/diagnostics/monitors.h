// MONITOR: shows commands to clients of this process, and keeps the same lines for those of other processes.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/wire/channel_messages.h"
#include "session/client/backend.h"

namespace chainring::session {

class Monitors {
 public:
  static constexpr size_t kKeptBytesMax = size_t{1} << 20;  // between two calls of take_lines()

  Monitors(const Environment& env, Connections& connections) : env_(env), connections_(connections) {}

  void add(ClientId client) {
    if (!has(client)) monitors_.push_back(client);
  }
  void remove(ClientId client) { std::erase(monitors_, client); }
  [[nodiscard]] bool has(ClientId client) const { return std::ranges::count(monitors_, client) > 0; }
  [[nodiscard]] bool any() const { return !monitors_.empty(); }
  // Whether clients of this or another process see what is asked here.
  [[nodiscard]] bool active() const { return any() || keeps_; }
  void show(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db,
            std::string_view address);
  void show_script(const protocol::ScriptRan& ran);

  // Lines for and from other processes.
  void keep_lines(bool keep) { keeps_ = keep; }
  [[nodiscard]] std::string take_lines() { return std::exchange(kept_, {}); }
  void show_lines(std::string_view lines);

 private:
  const Environment env_;
  Connections& connections_;
  std::vector<ClientId> monitors_;
  bool keeps_ = false;
  std::string kept_;
};

}  // namespace chainring::session
