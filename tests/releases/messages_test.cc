// The bytes of frames and of what they carry, and the names that all processes have to know.
#include <algorithm>

#include "base/settings/settings.h"
#include "engine/script/catalogue.h"
#include "engine/step.h"
#include "protocol/slot_figures.h"
#include "protocol/wire/transaction.h"
#include "protocol/wire/usage_messages.h"
#include "raft/message.h"
#include "ring/table_change.h"
#include "tests/protocol/wire/message_samples.h"
#include "tests/releases/frozen.h"

namespace chainring {

TEST_CASE("frames keep their bytes", "[releases-frozen]") {
  using protocol::FrameType;
  testing::check_frozen("frames.txt", [](WireVersion version) {
    std::string text;
    const auto add = [&](const char* name, FrameType type, auto message) {
      protocol::testing::Numbering{version}(message);
      std::string frame;
      protocol::append_frame(frame, {type, version}, message, "");
      append_text(text, name, ' ', protocol::testing::hex(frame), '\n');
    };
    protocol::testing::for_each_message(add, version);
    add("raft::Message", FrameType::raft, raft::Message());
    // These travel in the bodies and strings of other messages.
    add("TableChange", FrameType::table, ring::TableChange());
    add("Judgement", FrameType::request, protocol::Judgement());
    add("TransactionHead", FrameType::request, protocol::TransactionHead());
    add("Redirected", FrameType::between_routers, protocol::Redirected());
    add("SlotFiguresList", FrameType::slots_reply, protocol::SlotFiguresList());
    add("FunctionLibrary", FrameType::shared, engine::FunctionLibrary());
    add("KeyLook", FrameType::step_results, engine::KeyLook());
    add("ValuePiece", FrameType::step_results, engine::ValuePiece());
    add("DatabaseFigures", FrameType::step_results, engine::DatabaseFigures());
    add("TopReport", FrameType::slots_reply, protocol::TopReport());
    add("HotKeysReport", FrameType::slots_reply, protocol::HotKeysReport());
    return text;
  });
}

TEST_CASE("a new command or cluster-wide setting is listed in kNewNames", "[new-behaviour-waits]") {
  testing::check_frozen("names.txt", [](WireVersion version) {
    std::vector<std::string_view> names;
    for (const protocol::CommandSpec& command : protocol::command_table()) names.push_back(command.name);
    for (const SettingSpec& setting : setting_table()) {
      if (setting.shared) names.push_back(setting.name);
    }
    if (version < kWireVersion) {
      for (const std::string_view name : kNewNames)
        std::erase_if(names, [name](auto one) { return one == name || one.starts_with(concat(name, '|')); });
    }
    std::ranges::sort(names);
    return join_with("\n", names) + '\n';
  });
}

}  // namespace chainring
