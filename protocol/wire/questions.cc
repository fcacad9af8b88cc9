#include "protocol/wire/questions.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "protocol/resp.h"

namespace chainring::protocol {
namespace {

struct QuestionWord {
  Question question;
  std::string_view word;
};

// The word of may_publish is the name of its script. That is in lower case, so these are compared with their case.
constexpr QuestionWord kQuestionWords[] = {{Question::all_scripts, "SCRIPTS"},
                                           {Question::purged, "PURGED"},
                                           {Question::visit, "SETTLED"},
                                           {Question::settled, "SETTLED-SLOTS"},
                                           {Question::settled_in_standby, "STANDBY"}};
constexpr size_t kQuestionWordAt = 3;

std::string question_with_word(Slot slot, std::string_view word) {
  return request_bytes({"RING", "EXPORT", concat(slot), word});
}

}  // namespace

std::string encode_question(Question question, Slot slot) {
  const auto* const found = std::ranges::find(kQuestionWords, question, &QuestionWord::question);
  ASSERT(found != std::ranges::end(kQuestionWords), "may_publish needs a script");
  return question_with_word(slot, found->word);
}

std::string encode_may_publish(std::string_view script) { return question_with_word(0, script); }

std::optional<Question> decode_question(std::span<const std::string_view> args) {
  const std::string_view word = args[kQuestionWordAt];
  if (word.starts_with('s') || word.starts_with('f')) return Question::may_publish;
  const auto* const found = std::ranges::find(kQuestionWords, word, &QuestionWord::word);
  if (found == std::ranges::end(kQuestionWords)) return std::nullopt;
  return found->question;
}

std::string_view script_in_question(std::span<const std::string_view> args) { return args[kQuestionWordAt]; }

}  // namespace chainring::protocol
