#include "console/confirm.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <iostream>
#include <string>

#include "base/text.h"
#include "console/print.h"

namespace chainring::console {
namespace {

constexpr size_t kAnswerBytesMax = 256;

bool is_consent(std::string_view answer) {
  return equals_ignoring_case(answer, "y") || equals_ignoring_case(answer, "yes");
}

}  // namespace

bool confirm(std::string_view question) {
  print_now(concat(question, " [y/N] "));
  std::string answer;
  return std::getline(std::cin, answer) && is_consent(answer);
}

void PolledConsent::read_input(Millis how_long) {
  pollfd input{STDIN_FILENO, POLLIN, 0};
  if (ended_ || ::poll(&input, 1, static_cast<int>(how_long)) <= 0) return;
  char buffer[kAnswerBytesMax];
  const ssize_t got = ::read(STDIN_FILENO, buffer, sizeof buffer);
  if (got > 0) unread_.append(buffer, static_cast<size_t>(got));
  ended_ = got == 0 || (got < 0 && errno != EINTR && errno != EAGAIN);
}

bool PolledConsent::is_impossible() {
  // A background job that reads from its terminal is stopped, so a terminal is left alone until the question.
  if (::isatty(STDIN_FILENO) != 1) read_input(0);
  return ended_ && unread_.empty();
}

PolledConsent::Answer PolledConsent::poll(Millis how_long) {
  if (unread_.find('\n') == std::string::npos) read_input(how_long);
  if (unread_.empty() && ended_) return Answer::input_ended;
  const std::string line = unread_.substr(0, unread_.find('\n'));
  if (line.size() == unread_.size() && !ended_ && line.size() < kAnswerBytesMax) return Answer::none_yet;
  unread_.erase(0, line.size() + 1);
  return is_consent(line) ? Answer::yes : Answer::no;
}

}  // namespace chainring::console
