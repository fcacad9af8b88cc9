// Asks the operator before something that cannot be undone.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.h"

namespace chainring::console {

// Prints the question and waits for a line on standard input. Only "y" and "yes" mean consent.
[[nodiscard]] bool confirm(std::string_view question);

// Reads such an answer for a command that keeps working while it waits. Thread-safety: none.
class PolledConsent {
 public:
  enum class Answer : uint8_t { none_yet, yes, no, input_ended };

  // Takes the next line of standard input. Waits at most `how_long` for it.
  [[nodiscard]] Answer poll(Millis how_long);
  // Whether standard input has ended without any line. It does not wait, and takes no line.
  [[nodiscard]] bool is_impossible();

 private:
  void read_input(Millis how_long);

  std::string unread_;
  bool ended_ = false;
};

}  // namespace chainring::console
