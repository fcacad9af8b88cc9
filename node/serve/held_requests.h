// The requests of one router's link that the router has asked this node to hold back [late-window]. They stay here as
// if they had not arrived yet.
//
// A read for any member passes held requests of its slot. Any other request takes along those that have an order
// [client-order], but it may pass those of other clients [clients-wait-apart]. The router sees to it that no request of
// a client passes a held read of that client.
//
// Pure. Thread-safety: none; one owner. Limits: kBytesMax, beyond which all are released, and kWishesMax.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "protocol/wire/flow_messages.h"
#include "protocol/wire/messages.h"

namespace chainring::node {

class HeldRequests {
 public:
  static constexpr size_t kBytesMax = size_t{4} << 20;
  static constexpr size_t kWishesMax = size_t{1} << 16;

  struct Item {
    uint64_t id = 0;
    Slot slot = protocol::kNoSlot;  // kNoSlot: it is the payload of a `slots_request`
    bool is_ordered = false;
    uint64_t client = 0;  // 0: it may be of any client
    bool passes_others = false;
    bool has_number = false;
    bool is_abandoned = false;
    bool was_held = false;  // false: it has only waited behind others
    std::string bytes = {};
  };

  // While this holds, requests need not pass takes().
  [[nodiscard]] bool empty() const { return is_empty_; }
  void apply(const protocol::HoldRequests& wishes);
  // Returns false if the request may run now. Otherwise pop() returns it later.
  [[nodiscard]] bool takes(Item item, std::string_view bytes);

  [[nodiscard]] bool has_released() const { return !released_.empty(); }
  [[nodiscard]] Item pop();  // REQUIRES: has_released()
  [[nodiscard]] size_t bytes() const { return bytes_; }

 private:
  enum class Wish : uint8_t { hold, release, abandon };

  void release(uint64_t id);
  void mark_released(uint64_t id, Slot slot);
  void release_before(Slot slot, uint64_t id);
  void take_along(const Item& item);
  [[nodiscard]] bool has_items(Slot slot, uint64_t client) const;
  void release_all();

  bool is_empty_ = true;
  std::map<uint64_t, Wish> wishes_;  // about requests that have not been read
  std::map<uint64_t, Item> items_;
  std::set<std::tuple<Slot, uint64_t, uint64_t>> by_client_;  // the slot, client and id of each item
  std::set<std::pair<Slot, uint64_t>> ordered_;               // of the items that are still held
  std::set<uint64_t> released_;
  std::map<Slot, size_t> released_in_;  // how many; only other clients pass them
  uint64_t last_id_ = 0;
  size_t bytes_ = 0;
};

}  // namespace chainring::node
