// Lets OpenSSL encrypt one more record of a peer link while the process is crashing [crash-once].
//
// The bug may have overwritten the program's heap, or may have stopped the program's allocator while that held a lock.
// So OpenSSL takes its memory from the C library's allocator, which nothing else in the program uses.
//
// Thread-safety: none.
#pragma once

#include <string_view>

struct ssl_st;

namespace chainring::io {

// Returns false if OpenSSL has to share the program's heap. REQUIRES: OpenSSL was not used yet, and the program has
// replaced malloc().
[[nodiscard]] bool give_openssl_own_heap();

// Returns `text` as the next records of the session, or an empty text if the session has ended. It reads nothing on the
// program's heap. Further calls return the same bytes, and the session is good for nothing else afterwards.
// REQUIRES: the handshake is done, and no call of OpenSSL on this session was interrupted.
[[nodiscard]] std::string_view encrypt_last_record(ssl_st& session, std::string_view text);

}  // namespace chainring::io
