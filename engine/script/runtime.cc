#include "engine/script/runtime.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "engine/script/first_line.h"
#include "engine/script/sha1.h"

namespace chainring::engine {
namespace {

// Lua frees what is left of short scripts along with the next ones. All idle interpreters together may keep so much.
constexpr size_t kLitterBytes = size_t{4} << 20;
constexpr size_t kSha1Digits = 40;

}  // namespace

Result<ScriptRuntime::Found> ScriptRuntime::by_text(std::string_view text) {
  if (last_ != nullptr && last_->text == text) return last_;
  for (const Generation* generation : {&recent_, &older_}) {
    if (const auto at = generation->by_text.find(text); at != generation->by_text.end()) return at->second;
  }
  const Result<FirstLine> line = read_script_line(text);
  if (!line.ok()) return line.status();
  Script script;
  script.number = next_number_++;
  script.text = text;
  script.sha1 = sha1_hex(text);
  script.code_begin = text.size() - line->code.size();
  script.declares_flags = line->present;
  script.flags = line->flags;
  return Found(std::make_shared<const Script>(std::move(script)));
}

ScriptRuntime::Found ScriptRuntime::by_sha1(std::string_view sha1, const Catalogue* loaded) {
  if (last_ != nullptr && last_->sha1 == sha1) return last_;
  if (sha1.size() != kSha1Digits) return nullptr;
  const std::string digits = to_lower(sha1);
  for (const Generation* generation : {&recent_, &older_}) {
    if (const auto at = generation->by_sha1.find(digits); at != generation->by_sha1.end()) return at->second;
  }
  const std::shared_ptr<const std::string> text = loaded == nullptr ? nullptr : loaded->find_script(digits);
  if (text == nullptr) return nullptr;
  Result<Found> made = by_text(*text);
  return made.ok() ? *made : nullptr;
}

void ScriptRuntime::remember(const Found& script, size_t script_bytes_max) {
  if (script == last_) return;
  last_ = script;
  if (recent_.has(script->sha1)) return;
  const size_t room = std::min(Generation::kBytesMax, script_bytes_max / 16);
  if (recent_.by_text.size() >= Generation::kScriptsMax || recent_.bytes >= room) {
    older_ = std::move(recent_);
    recent_ = {};
  }
  recent_.by_text.emplace(script->text, script);
  recent_.by_sha1.emplace(script->sha1, script);
  recent_.bytes += script->text.size();
}

void ScriptRuntime::follow(const Catalogue& loaded) {
  if (loaded.script_flushes() == flushes_) return;
  flushes_ = loaded.script_flushes();
  recent_ = {};
  older_ = {};
  last_ = nullptr;
}

std::unique_ptr<Interpreter> ScriptRuntime::take() {
  if (!littered_.empty()) (void)free_some();
  if (idle_.empty()) return std::make_unique<Interpreter>();
  std::unique_ptr<Interpreter> interpreter = std::move(idle_.back());
  idle_.pop_back();
  idle_bytes_ -= interpreter->memory_bytes();
  return interpreter;
}

bool ScriptRuntime::keep_if_it_fits(std::unique_ptr<Interpreter>& interpreter) {
  if (idle_bytes_ + interpreter->memory_bytes() > kLitterBytes) return false;
  idle_bytes_ += interpreter->memory_bytes();
  idle_.push_back(std::move(interpreter));
  return true;
}

void ScriptRuntime::give_back(std::unique_ptr<Interpreter> interpreter) {
  std::erase(leased_, interpreter.get());
  if (!keep_if_it_fits(interpreter)) littered_.push_back(std::move(interpreter));
}

size_t ScriptRuntime::remembered() const {
  return recent_.by_sha1.size() +
         static_cast<size_t>(std::count_if(older_.by_sha1.begin(), older_.by_sha1.end(),
                                           [this](const auto& script) { return !recent_.has(script.first); }));
}

size_t ScriptRuntime::memory_bytes() const {
  size_t bytes = idle_bytes_;
  for (const auto& interpreter : littered_) bytes += interpreter->memory_bytes();
  return bytes;
}

// The longest unfinished text does not count, because the script is going to pay for it when Lua gets it.
size_t ScriptRuntime::leased_bytes() const {
  size_t bytes = 0;
  size_t longest_text = 0;
  for (const Interpreter* interpreter : leased_) {
    bytes += interpreter->memory_bytes() + interpreter->text_bytes();
    longest_text = std::max(longest_text, interpreter->text_bytes());
  }
  return bytes - longest_text;
}

bool ScriptRuntime::free_some() {
  if (littered_.empty()) return false;
  // After two rounds, all that it still holds are its environment and compiled scripts.
  const bool is_clean = littered_.back()->collect_some() && littered_.back()->rounds() > 1;
  if (keep_if_it_fits(littered_.back()) || is_clean) littered_.pop_back();
  return !littered_.empty();
}

uint64_t ScriptRuntime::microseconds(Millis now) {
  constexpr uint64_t kPerMillisecond = 1000;
  if (now != told_millisecond_) {
    told_millisecond_ = now;
    told_in_millisecond_ = 0;
  }
  const uint64_t within = std::min(told_in_millisecond_++, kPerMillisecond - 1);
  return static_cast<uint64_t>(now) * kPerMillisecond + within;
}

}  // namespace chainring::engine
