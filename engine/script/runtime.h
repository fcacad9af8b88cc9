// What the scripts of one database share: the texts that EVAL told lately, and interpreters.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "engine/script/catalogue.h"
#include "engine/script/interpreter.h"
#include "engine/script/script.h"

namespace chainring::engine {

class ScriptRuntime {
 public:
  using Found = std::shared_ptr<const Script>;

  // The script with this text, which may be new. An error is the text for the client.
  [[nodiscard]] Result<Found> by_text(std::string_view text);
  // A script that is loaded or was told lately; nullptr: NOSCRIPT.
  [[nodiscard]] Found by_sha1(std::string_view sha1, const Catalogue* loaded);
  // EVALSHA finds the script from now on. The remembered texts take about an eighth of `script_bytes_max` at most.
  void remember(const Found& script, size_t script_bytes_max);
  [[nodiscard]] bool remembers(std::string_view sha1) const { return recent_.has(sha1) || older_.has(sha1); }
  // Forgets all when scripts were flushed since the last time.
  void follow(const Catalogue& loaded);
  [[nodiscard]] uint64_t followed_flushes() const { return flushes_; }

  // An interpreter for one script, also while others are suspended in theirs.
  class Lease {
   public:
    explicit Lease(ScriptRuntime& runtime) : runtime_(runtime), interpreter_(runtime.take()) {
      runtime.leased_.push_back(interpreter_.get());
    }
    ~Lease() { runtime_.give_back(std::move(interpreter_)); }
    Lease(const Lease&) = delete;
    Lease& operator=(const Lease&) = delete;
    Interpreter& operator*() const { return *interpreter_; }

   private:
    ScriptRuntime& runtime_;
    std::unique_ptr<Interpreter> interpreter_;
  };
  // Frees a part of what scripts have left behind. Returns whether there is more.
  bool free_some();

  // For INFO: the memory of the interpreters that run nothing now, and how many scripts EVALSHA finds without their
  // being loaded.
  [[nodiscard]] size_t memory_bytes() const;
  [[nodiscard]] size_t remembered() const;
  [[nodiscard]] size_t leased_bytes() const;  // of the interpreters that run a script now

  // What TIME tells a script. Scripts of the same millisecond are told different times, since some use it as a name.
  [[nodiscard]] uint64_t microseconds(Millis now);

 private:
  // Twice as many scripts as one generation holds are remembered, and those in use stay.
  struct Generation {
    static constexpr size_t kScriptsMax = 500;
    static constexpr size_t kBytesMax = size_t{8} << 20;
    std::unordered_map<std::string_view, Found> by_text;
    std::unordered_map<std::string_view, Found> by_sha1;
    size_t bytes = 0;
    [[nodiscard]] bool has(std::string_view sha1) const { return by_sha1.contains(sha1); }
  };

  [[nodiscard]] std::unique_ptr<Interpreter> take();
  void give_back(std::unique_ptr<Interpreter> interpreter);
  // Moves it to the idle ones if they have room for its memory.
  [[nodiscard]] bool keep_if_it_fits(std::unique_ptr<Interpreter>& interpreter);

  Generation recent_;
  Generation older_;
  Found last_;  // many clients send one script again and again
  uint64_t next_number_ = 0;
  uint64_t flushes_ = 0;
  std::vector<std::unique_ptr<Interpreter>> idle_;
  size_t idle_bytes_ = 0;
  std::vector<std::unique_ptr<Interpreter>> littered_;  // with much that is to be freed
  std::vector<const Interpreter*> leased_;
  Millis told_millisecond_ = 0;
  uint64_t told_in_millisecond_ = 0;
};

}  // namespace chainring::engine
