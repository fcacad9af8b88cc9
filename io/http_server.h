// A minimal HTTP server for monitoring. It serves GET and HEAD, with one request for each connection. It does no I/O
// itself, and needs a Transport of its own.
//
// We do not use libevent's evhttp (2.1), because it cannot limit the number of connections. Anyone who reaches the HTTP
// port could then use up the file descriptors of the process. The pages need little of HTTP/1.1 (RFC 9112): the server
// parses the request line, skips the headers, and closes the connection after the response.
//
// Limits: 32 requests at once that are unfinished, wait for their page, or have much of it left to read; one more
// closes the oldest of them. 8 KiB and 5 s for a request, 30 s for a long response. The Transport gives up short ones
// that the client does not read. Thread-safety: none; one owner. The Transport is not owned and outlives it.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/time.h"
#include "base/world/transport.h"

namespace chainring::io {

inline constexpr size_t kHttpConnectionsMax = 32;
inline constexpr size_t kHttpRequestBytesMax = 8 * 1024;
inline constexpr Micros kHttpRequestTimeout = 5 * kMicrosPerSecond;
inline constexpr Micros kHttpResponseTimeout = 30 * kMicrosPerSecond;

struct HttpResponse {
  int status = 200;
  std::string_view content_type;  // must refer to a constant
  std::string body;
};

class HttpServer {
 public:
  // Returns the response to a GET of this path and query. nullopt: not yet; each turn asks again.
  using Pages = std::function<std::optional<HttpResponse>(std::string_view target, Now now)>;

  HttpServer(Transport& transport, Pages pages) : transport_(transport), pages_(std::move(pages)) {}

  void turn(Now now, std::span<const NetEvent> events);
  [[nodiscard]] Micros next_tick() const { return requests_.empty() ? kNever : check_at_; }
  [[nodiscard]] bool awaits_pages() const { return !awaiting_.empty(); }

 private:
  struct Request {
    Micros accepted_at = 0;
    bool answered = false;
  };

  void finish(ConnId conn);
  void close_oldest();
  void read(ConnId conn, Now now);
  void answer(ConnId conn, const HttpResponse& answer, bool with_body);

  Transport& transport_;
  const Pages pages_;
  std::map<ConnId, Request> requests_;
  std::set<ConnId> awaiting_;  // their pages
  Micros check_at_ = 0;
};

}  // namespace chainring::io
