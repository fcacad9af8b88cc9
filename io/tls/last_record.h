// Encrypts one record of a peer link without OpenSSL's state of that link, for a process that is crashing [crash-once].
//
// That state is on the heap, which the bug may have overwritten, and SSL_write() allocates memory. Peer links have one
// cipher suite, TLS_AES_128_GCM_SHA256, so a key and a number are all that a record needs (RFC 8446, section 5.2).
//
// Thread-safety: derive_record_key() is safe. Only one thread at a time may call encrypt_last_record().
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace chainring::io {

inline constexpr size_t kRecordHeaderBytes = 5;
inline constexpr size_t kRecordTextBytesMax = 16 * 1024;
inline constexpr size_t kRecordOverheadBytes = kRecordHeaderBytes + 1 + 16;  // with the content type and the tag

// The size of a record, with its header. REQUIRES: `bytes` begin with that header.
[[nodiscard]] inline size_t record_size(std::string_view bytes) {
  return kRecordHeaderBytes + size_t{static_cast<unsigned char>(bytes[3])} * 256 + static_cast<unsigned char>(bytes[4]);
}

// What one end of a link encrypts its next record with. It has no initializers, so that a table of them stays
// untouched.
struct RecordKey {
  std::array<unsigned char, 16> key;
  std::array<unsigned char, 12> iv;
  uint64_t sequence;
};

// The key of the first record after the handshake (RFC 8446, section 7.3). nullopt if the system is out of memory.
[[nodiscard]] std::optional<RecordKey> derive_record_key(std::span<const unsigned char> traffic_secret);

using RecordBuffer = std::array<char, kRecordTextBytesMax + kRecordOverheadBytes>;

// Returns the record, which is in `buffer`. It is async-signal-safe, and trusts no bytes on the heap.
// REQUIRES: `key` comes from derive_record_key(); `text` has at most kRecordTextBytesMax bytes; no other text is ever
// sent under the same sequence number.
[[nodiscard]] std::string_view encrypt_last_record(const RecordKey& key, std::string_view text, RecordBuffer& buffer);

}  // namespace chainring::io
