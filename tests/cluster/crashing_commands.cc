// Makes the program chainring_crashing crash on purpose, for crash_test.py. The linker's option --wrap sends some calls
// of the product through this file (CMakeLists.txt).
//
// A command on strings crashes when its key ends with "crash-" and the name of a fault, as in GET {a}crash-segv.
// A replica crashes when it applies a record that contains "crash-replica".
// A router crashes when it routes a command of several keys, or answers COMMAND, whose last argument is "crash-router".
// It also crashes when it passes on a reply that contains "crash-answer".
#include <array>
#include <csignal>
#include <cstdint>
#include <exception>
#include <string_view>

#include <sys/mman.h>

#include "base/check.h"
#include "engine/database.h"
#include "engine/dispatch.h"
#include "session/clients.h"

namespace chainring::engine {

using Words = std::span<const std::string_view>;

// The compiler does not know the names that the linker uses for the two sides of a wrapped call.
void real_register(Dispatch& dispatch) asm("__real__ZN9chainring6engine24register_string_commandsERNS0_8DispatchE");
void wrap_register(Dispatch& dispatch) asm("__wrap__ZN9chainring6engine24register_string_commandsERNS0_8DispatchE");
Status real_apply(Database* database, Slot slot, std::string_view ops) asm(
    "__real__ZN9chainring6engine8Database5applyEtSt17basic_string_viewIcSt11char_traitsIcEE");
Status wrap_apply(Database* database, Slot slot, std::string_view ops) asm(
    "__wrap__ZN9chainring6engine8Database5applyEtSt17basic_string_viewIcSt11char_traitsIcEE");
bool real_positions(const protocol::CommandSpec& command, Words args, std::vector<size_t>& out) asm(
    "__real__ZN9chainring8protocol13key_positionsERKNS0_11CommandSpecESt4spanIKSt17basic_string_viewIc"
    "St11char_traitsIcEELm18446744073709551615EERSt6vectorImSaImEE");
bool wrap_positions(const protocol::CommandSpec& command, Words args, std::vector<size_t>& out) asm(
    "__wrap__ZN9chainring8protocol13key_positionsERKNS0_11CommandSpecESt4spanIKSt17basic_string_viewIc"
    "St11char_traitsIcEELm18446744073709551615EERSt6vectorImSaImEE");
void real_answer(const protocol::CommandSpec& command, Words args, protocol::ReplyWriter& reply) asm(
    "__real__ZN9chainring8protocol14answer_commandERKNS0_11CommandSpecESt4spanIKSt17basic_string_viewI"
    "cSt11char_traitsIcEELm18446744073709551615EERNS0_11ReplyWriterE");
void wrap_answer(const protocol::CommandSpec& command, Words args, protocol::ReplyWriter& reply) asm(
    "__wrap__ZN9chainring8protocol14answer_commandERKNS0_11CommandSpecESt4spanIKSt17basic_string_viewI"
    "cSt11char_traitsIcEELm18446744073709551615EERNS0_11ReplyWriterE");
void real_complete(session::Clients* clients, session::Ticket ticket, std::string_view reply) asm(
    "__real__ZN9chainring7session7Clients8completeENS0_6TicketESt17basic_string_viewIcSt11char_traitsIcEE");
void wrap_complete(session::Clients* clients, session::Ticket ticket, std::string_view reply) asm(
    "__wrap__ZN9chainring7session7Clients8completeENS0_6TicketESt17basic_string_viewIcSt11char_traitsIcEE");

namespace {

Dispatch string_commands;

void write_to_protected_page() {
  *static_cast<volatile char*>(::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)) = 1;
}

// Like a buffer overflow that runs until it meets a page that is not mapped. It begins at the request's own bytes.
void overwrite_heap(std::string_view from) {
  for (volatile char* at = const_cast<char*>(from.data());; ++at) *at = 'x';
}

[[gnu::noinline]] uint64_t overflow_stack(uint64_t depth) {
  std::array<volatile char, 512> frame{};
  if (depth < UINT64_MAX) frame[0] = static_cast<char>(overflow_stack(depth + 1));
  return static_cast<uint64_t>(frame[0]);
}

void crash_or_run(Call& call) {
  const std::string_view key = call.args[1];
  if (key.ends_with("crash-segv")) write_to_protected_page();
  if (key.ends_with("crash-heap")) overwrite_heap(key);
  if (key.ends_with("crash-stack")) overflow_stack(0);
  if (key.ends_with("crash-terminate")) std::terminate();
  if (key.ends_with("crash-bus")) std::raise(SIGBUS);
  if (key.ends_with("crash-fpe")) std::raise(SIGFPE);
  if (key.ends_with("crash-ill")) std::raise(SIGILL);
  ASSERT(!key.ends_with("crash-assert"), "a test has asked for it");
  string_commands.find(call.command.id)(call);
}

}  // namespace

void wrap_register(Dispatch& dispatch) {
  real_register(string_commands);
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    if (string_commands.find(command.id) != nullptr) dispatch.add(command.id, crash_or_run);
  }
}

Status wrap_apply(Database* database, Slot slot, std::string_view ops) {
  if (ops.find("crash-replica") != std::string_view::npos) write_to_protected_page();
  return real_apply(database, slot, ops);
}

bool wrap_positions(const protocol::CommandSpec& command, Words args, std::vector<size_t>& out) {
  if (args.back() == "crash-router") write_to_protected_page();
  return real_positions(command, args, out);
}

void wrap_answer(const protocol::CommandSpec& command, Words args, protocol::ReplyWriter& reply) {
  if (args.back() == "crash-router") write_to_protected_page();
  real_answer(command, args, reply);
}

void wrap_complete(session::Clients* clients, session::Ticket ticket, std::string_view reply) {
  if (reply.find("crash-answer") != std::string_view::npos) write_to_protected_page();
  real_complete(clients, ticket, reply);
}

}  // namespace chainring::engine
