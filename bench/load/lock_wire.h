// The two protocols that the lock benchmark speaks: RESP, and as much of gRPC as one call at a time to etcd needs.
//
// Thread-safety: none. Errors: a stream that cannot be understood throws std::runtime_error.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace chainring::load {

// A request is refused when the reply is null or 0, or when the comparison of an etcd transaction fails.
enum class Outcome : uint8_t { pending, done, refused, error };

// The protocol state of one connection, which has at most one request in flight. It does no I/O.
class LockWire {
 public:
  virtual ~LockWire() = default;

  // Appends the bytes that send `request` to `out`.
  virtual void encode(std::string_view request, std::string& out) = 0;
  // Takes received bytes. Appends to `out` what the protocol has to answer by itself.
  [[nodiscard]] virtual Outcome decode(std::string_view bytes, std::string& out) = 0;
  // Describes the last Outcome::error.
  [[nodiscard]] virtual std::string error() const = 0;
};

// A request is one encoded command.
[[nodiscard]] std::unique_ptr<LockWire> resp_wire();

// A request is the path of a method, a newline, and a protobuf message. Each must be shorter than 127 bytes.
[[nodiscard]] std::unique_ptr<LockWire> grpc_wire();

}  // namespace chainring::load
