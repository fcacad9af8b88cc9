#include "protocol/wire/frame.h"

namespace chainring::protocol {

void write_frame(Transport& transport, ConnId conn, FrameLabel label, std::string_view front, std::string_view tail) {
  std::string* const out = transport.output(conn);
  if (out == nullptr) return;
  const size_t start = out->size();
  ByteWriter{*out}(uint32_t{0}, label.type, label.version);
  end_frame(*out, start, front.size() + tail.size());
  transport.write(conn, front);
  if (!tail.empty()) transport.write(conn, tail);
}

}  // namespace chainring::protocol
