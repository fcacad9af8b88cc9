// What the other files of this folder share of OpenSSL's contexts and errors.
//
// **[no-resumption]** There are neither session tickets nor a session cache, and tls-session-caching has no effect. A
// resumed session would outlive a change of the certificate authorities. Besides, HTTP asks for no certificate, so a
// ticket from there could open a port that demands one.
//
// Thread-safety: safe. OpenSSL keeps its errors for each thread.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"

struct ssl_ctx_st;

namespace chainring::io {

// A context does not change once it is set up, so any thread may start sessions with it.
using TlsContext = std::shared_ptr<ssl_ctx_st>;

// A context for TLS 1.2 or later, without renegotiation and without resumption [no-resumption].
[[nodiscard]] Result<TlsContext> make_tls_context();

// Describes this thread's first error of OpenSSL, and forgets all of them.
[[nodiscard]] std::string take_openssl_error();

}  // namespace chainring::io
