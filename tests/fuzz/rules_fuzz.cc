// The input has two lines: the rules of a user, and the rules of a change. Further lines are requests.
#include <string>
#include <vector>

#include "base/check.h"
#include "base/text.h"
#include "protocol/command/words.h"
#include "protocol/users/user.h"
#include "tests/fuzz/targets.h"

namespace chainring::fuzz {
namespace {

using protocol::User;

constexpr std::string_view kRequestsOfEveryRun =
    "GET a:1\nSET a:1 v\nSET b v GET\nSTRLEN ab\nMGET a:1 b\nCOPY a:1 b\nSELECT 0\nSELECT 1\nKEYS a:*\nKEYS a?\nSCAN "
    "0\n"
    "FLUSHALL\nRANDOMKEY\nPUBLISH a:1 m\nPSUBSCRIBE a:*\nCONFIG GET x\nCLIENT TRACKING ON BCAST PREFIX a:\nEVAL s 9\n";

User read_again(const User& user, protocol::NewChannels channels) {
  const std::string line = user.line();
  Result<User> again = User::parse(line, channels);
  ASSERT(again.ok(), "a user's line can be parsed");
  ASSERT(again->line() == line, "a parsed line is written in the same way");
  ASSERT(again->covers(user) && user.covers(*again), "a parsed line makes an equal user");
  return *std::move(again);
}

void check_judgements(const User& older, const User& newer, std::span<const std::string_view> requests) {
  const User again = read_again(newer, protocol::NewChannels::all);
  const bool covers = newer.covers(older);
  for (const std::string_view request : requests) {
    const std::vector<std::string_view> args = protocol::split_words(request, ' ');
    const protocol::CommandSpec* const command = args.empty() ? nullptr : protocol::find_command(args);
    if (command == nullptr || !protocol::arity_fits(*command, args.size())) continue;
    const auto allows = [&](const User& user) { return !user.rights().judge(*command, args); };
    const bool is_allowed = allows(newer);
    ASSERT(allows(again) == is_allowed, "a parsed line judges in the same way");
    ASSERT(is_allowed || !covers || !allows(older), "covers() is never wrongly true");
    ASSERT(is_allowed || !newer.rights().is_unlimited(), "is_unlimited() is never wrongly true");
    ASSERT(!is_allowed || newer.rights().allows(*command), "allows() is never wrongly false");
  }
  for (const std::string& hash : older.hashes()) ASSERT(!covers || newer.accepts(hash), "no password is lost");
}

}  // namespace

void fuzz_rules(std::string_view input) {
  const std::string text = concat(input, '\n', kRequestsOfEveryRun);
  const std::vector<std::string_view> lines = protocol::split_words(text, '\n');
  const Result<User> older = User::parse(concat("user u ", lines[0]));
  if (!older) return;
  User newer = read_again(*older, protocol::NewChannels::none);
  if (!newer.apply(protocol::split_words(lines[1], ' '))) {
    ASSERT(newer.line() == older->line(), "a change that fails changes nothing");
  }
  check_judgements(*older, newer, std::span(lines).subspan(2));
  check_judgements(newer, *older, std::span(lines).subspan(2));
}

}  // namespace chainring::fuzz
