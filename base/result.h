// Status and Result<T> report errors as return values. A Status is either ok, or an error code with a message. A
// Result<T> holds either a T or an error Status. Code that calls a library that throws must catch the exception and
// return one of these.
//
// Thread-safety: like std::string. Several threads may read an object, but a writer needs exclusive access.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"

namespace chainring {

// Says what a caller can do about an error. The message is for people and tells the next step.
enum class ErrorCode {
  invalid_argument,  // the caller or the operator gave something wrong
  not_found,
  already_exists,
  permission_denied,
  resource_exhausted,  // a limit was reached
  unavailable,         // may work later
  outcome_unknown,     // a time-out: the operation may have happened, may still happen, or never will
  corrupt,             // stored or received bytes are malformed
  io_error,            // the disk or the network reported an error
};

// Tells apart the errors that a client of a server gets. protocol/error_kind.h has its values.
enum class ErrorKind : uint8_t;

class [[nodiscard]] Status {
 public:
  Status() = default;  // ok
  Status(ErrorCode code, std::string message, ErrorKind kind = {}) : error_(Error{code, kind, std::move(message)}) {}

  [[nodiscard]] bool ok() const { return !error_.has_value(); }
  explicit operator bool() const { return ok(); }

  // REQUIRES: !ok().
  [[nodiscard]] ErrorCode code() const {
    ASSERT(!ok(), "an ok Status has no code");
    return error_->code;
  }
  [[nodiscard]] ErrorKind kind() const { return error_.has_value() ? error_->kind : ErrorKind{}; }
  [[nodiscard]] bool is(auto... kinds) const { return ((kind() == kinds) || ...); }  // one of these
  // Empty when ok().
  [[nodiscard]] std::string_view message() const { return ok() ? std::string_view() : error_->message; }

 private:
  struct Error {
    ErrorCode code;
    ErrorKind kind;
    std::string message;
  };
  std::optional<Error> error_;
};

// A T, or the Status that explains its absence.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : value_(std::move(value)) {}         // NOLINT: implicit by design
  Result(Status status) : status_(std::move(status)) {  // NOLINT: implicit by design
    ASSERT(!status_.ok(), "a Result without a value needs an error");
  }
  Result(ErrorCode code, std::string message) : status_(code, std::move(message)) {}

  [[nodiscard]] bool ok() const { return value_.has_value(); }
  explicit operator bool() const { return ok(); }
  [[nodiscard]] const Status& status() const { return status_; }

  // REQUIRES: ok().
  T& operator*() & {
    ASSERT(ok(), "value() of a failed Result");
    return *value_;
  }
  const T& operator*() const& {
    ASSERT(ok(), "value() of a failed Result");
    return *value_;
  }
  T&& operator*() && {
    ASSERT(ok(), "value() of a failed Result");
    return *std::move(value_);
  }
  T* operator->() { return &**this; }
  const T* operator->() const { return &**this; }

 private:
  std::optional<T> value_;
  Status status_;
};

}  // namespace chainring
