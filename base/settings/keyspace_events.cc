#include "base/settings/keyspace_events.h"

#include <algorithm>
#include <utility>

namespace chainring {
namespace {

// In the order in which Redis writes them.
constexpr std::pair<char, uint32_t> kLetters[] = {
    {'g', kGenericEvent}, {'$', kStringEvent},     {'l', kListEvent},       {'s', kSetEvent},    {'h', kHashEvent},
    {'z', kZsetEvent},    {'x', kExpiredEvent},    {'e', kEvictedEvent},    {'t', kStreamEvent}, {'d', kModuleEvent},
    {'n', kNewKeyEvent},  {'K', kKeyspaceChannel}, {'E', kKeyeventChannel}, {'m', kMissEvent}};
constexpr uint32_t kAll = kNewKeyEvent - 1;

}  // namespace

std::optional<uint32_t> parse_keyspace_events(std::string_view letters) {
  uint32_t events = 0;
  for (const char letter : letters) {
    const auto* const known = std::find_if(std::begin(kLetters), std::end(kLetters),
                                           [letter](const auto& one) { return one.first == letter; });
    if (letter != 'A' && known == std::end(kLetters)) return std::nullopt;
    events |= letter == 'A' ? kAll : known->second;
  }
  return events;
}

std::string keyspace_events_text(uint32_t events) {
  std::string text;
  const bool all = (events & kAll) == kAll;
  if (all) text.push_back('A');
  for (const auto& [letter, event] : kLetters) {
    if ((events & event) != 0 && !(all && (event & kAll) != 0)) text.push_back(letter);
  }
  return text;
}

}  // namespace chainring
