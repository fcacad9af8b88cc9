#include "protocol/split_reply.h"

#include <utility>

#include "base/check.h"
#include "base/text.h"

namespace chainring::protocol {
namespace {

constexpr std::string_view kOutlinedHeader = "$0\r\n";

std::string header_of_lent(std::string_view text) { return concat('$', text.size(), "\r\n"); }

}  // namespace

void SplitReply::for_each_part(const auto& take) const {
  size_t from = 0;
  for (const Lent& lent : strings_) {
    if (lent.at > from) take(outline().substr(from, lent.at - from));
    take(header_of_lent(lent.text));
    take(lent.text);
    from = lent.at + kOutlinedHeader.size();
  }
  take(outline().substr(from));
}

void SplitReply::write(Transport& transport, ConnId conn) const {
  for_each_part([&](std::string_view part) { transport.write(conn, part); });
}

std::string SplitReply::joined() const {
  std::string whole;
  whole.reserve(size_);
  for_each_part([&](std::string_view part) { whole.append(part); });
  return whole;
}

[[gnu::noinline]] void LentStrings::add(std::string& out, std::string_view text,
                                        std::shared_ptr<const OfferedMemory> owner) {
  strings_.push_back({out.size(), text, std::move(owner)});
  bytes_ += header_of_lent(text).size() - kOutlinedHeader.size() + text.size();
  out.append(kOutlinedHeader).append("\r\n");
}

[[gnu::noinline]] void LentStrings::add(std::string& out, SplitReply reply) {
  for (SplitReply::Lent& lent : reply.strings_)
    strings_.push_back({out.size() + lent.at, lent.text, std::move(lent.owner)});
  bytes_ += reply.size_ - reply.outline_.size();
  out.append(reply.outline_);
}

[[gnu::noinline]] SplitReply LentStrings::take(std::string& out, size_t begin) {
  SplitReply reply;
  reply.outline_.assign(out, begin);
  out.resize(begin);
  reply.size_ = reply.outline_.size() + std::exchange(bytes_, 0);
  reply.strings_.swap(strings_);
  for (SplitReply::Lent& lent : reply.strings_) {
    lent.at -= begin;
    ASSERT(lent.at < reply.outline_.size() && reply.outline().substr(lent.at).starts_with(kOutlinedHeader),
           "the outline has kept the place of each string");
  }
  return reply;
}

[[gnu::noinline]] void LentStrings::clear() {
  strings_.clear();
  bytes_ = 0;
}

}  // namespace chainring::protocol
