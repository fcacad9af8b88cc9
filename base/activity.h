// Records what a thread is doing, so that a crash handler can name the request that caused the crash [crash-once].
//
// An Activity is a local variable. It marks the code that runs during its lifetime, which costs five stores. The
// request's digest is not computed unless the process crashes. Activities nest, and each fiber has its own chain of
// them (base/fiber.h).
//
// Thread-safety: each thread has its own chain. The static functions may be called from a signal handler.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>
#include <utility>

namespace chainring {

// Identifies a client's request without revealing its keys or arguments (session/quarantine/request_digest.h).
struct RequestDigest {
  std::string_view command;  // the name in the command table; empty: there is no request
  uint64_t hash = 0;

  [[nodiscard]] RequestDigest digest() const { return *this; }  // so that it can be the subject of an Activity
  void fields(auto& a) { a(command, hash); }
  friend bool operator==(const RequestDigest&, const RequestDigest&) = default;
};

class Activity {
 public:
  // Replicated changes. They cannot be refused, so a crash in one is only logged.
  enum class Applying : uint8_t { record, entry };

  // An item of a node's append-only log.
  struct LogPlace {
    uint64_t writer;  // 0: there is none
    uint64_t position;
  };
  struct Change {
    const char* text;
    LogPlace place;
  };

  // Marks the execution of a request. REQUIRES: `request` outlives this object, and its digest() is async-signal-safe.
  template <class Request>
  explicit Activity(const Request& request)
      : identify_([](const void* subject) { return static_cast<const Request*>(subject)->digest(); }),
        subject_(&request) {
    enter();
  }
  template <class Request>
  explicit Activity(const Request&&) = delete;
  explicit Activity(Applying what) : subject_(what == Applying::record ? &kRecord : &kEntry) { enter(); }
  // The same with a description of the caller's. REQUIRES: it outlives this object.
  explicit Activity(const Change& applied) : subject_(&applied) { enter(); }
  ~Activity() {
    std::atomic_signal_fence(std::memory_order_seq_cst);
    current_ = outer_;
  }
  Activity(const Activity&) = delete;
  Activity& operator=(const Activity&) = delete;

  // The digest of the innermost request that is executing. Its command is empty when there is none.
  [[nodiscard]] static RequestDigest request() {
    for (const Activity* at = current_; at != nullptr; at = at->outer_) {
      if (at->identify_ != nullptr) return at->identify_(at->subject_);
    }
    return {};
  }
  // What is being applied, such as "a record" or "a log entry"; otherwise nullptr.
  [[nodiscard]] static const Change* applying() {
    const bool applies = current_ != nullptr && current_->identify_ == nullptr;
    return applies ? static_cast<const Change*>(current_->subject_) : nullptr;
  }
  // For fibers: swaps the thread's chain with that of the stack that runs next.
  static void swap_chain(const Activity*& other) { std::swap(current_, other); }

 private:
// The destructor removes the pointer again, which g++ does not always see.
#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wdangling-pointer"
#endif
  void enter() {
    std::atomic_signal_fence(std::memory_order_seq_cst);
    current_ = this;
    std::atomic_signal_fence(std::memory_order_seq_cst);
  }
#pragma GCC diagnostic pop

  static constexpr Change kRecord{"a record", {}}, kEntry{"a log entry", {}};
  static inline constinit thread_local const Activity* current_ = nullptr;

  RequestDigest (*const identify_)(const void*) = nullptr;  // nullptr: `subject_` is a Change
  const void* const subject_;
  const Activity* const outer_ = current_;
};

}  // namespace chainring
