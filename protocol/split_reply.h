// A reply whose long strings stay where they are stored [sent-from-storage].
//
// The *outline* of such a reply has an empty bulk string in the place of each long one, so it is valid RESP.
//
// Thread-safety: none, as of base/shared_bytes.h. Ownership: both classes keep the strings alive and unchanged. Nobody
// counts that memory, so neither may hold a string beyond the present turn.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/shared_bytes.h"
#include "base/world/transport.h"

namespace chainring::protocol {

class SplitReply {
 public:
  [[nodiscard]] std::string_view outline() const { return outline_; }
  [[nodiscard]] size_t size() const { return size_; }  // of the whole reply
  // Appends the whole reply to the connection's output, which shares the strings.
  void write(Transport& transport, ConnId conn) const;
  // A copy of the whole reply.
  [[nodiscard]] std::string joined() const;

 private:
  friend class LentStrings;
  struct Lent {
    size_t at = 0;  // of its empty string in the outline
    std::string_view text;
    std::shared_ptr<const OfferedMemory> owner;
  };
  void for_each_part(const auto& take) const;

  std::string outline_;
  std::vector<Lent> strings_;
  size_t size_ = 0;
};

// Collects the long strings while an outline is written. REQUIRES: until take() or clear(), all calls get the same
// `out`, and what they have appended to it stays in its place.
class LentStrings {
 public:
  [[nodiscard]] bool empty() const { return bytes_ == 0; }
  [[nodiscard]] size_t bytes() const { return bytes_; }  // that the outline lacks

  // Stands for ReplyWriter::bulk(). REQUIRES: `owner` contains the text, which is not empty.
  void add(std::string& out, std::string_view text, std::shared_ptr<const OfferedMemory> owner);
  void add(std::string& out, SplitReply reply);
  // Removes the outline, which is in `out` from `begin` on, and returns it with the strings.
  [[nodiscard]] SplitReply take(std::string& out, size_t begin);
  void clear();

 private:
  std::vector<SplitReply::Lent> strings_;
  size_t bytes_ = 0;
};

}  // namespace chainring::protocol
