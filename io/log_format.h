// The forms that a line of the log can take. Thread-safety: safe.
#pragma once

#include <string>
#include <string_view>

namespace chainring::io {

// text: "time level name: message". json: {"time":"...","level":"...","name":"...","message":"..."}.
enum class LogFormat { text, json };

// Of a value of the setting `log-format`.
[[nodiscard]] LogFormat log_format(std::string_view name);

// printable(text), as it has to stand between the quotes of a JSON string.
[[nodiscard]] std::string json_log_text(std::string_view text);

// Whether standard error is connected to systemd's journal, which takes a prefix such as "<4>" as the priority of a
// line. The variable JOURNAL_STREAM alone does not prove that, because a process with redirected output inherits it.
[[nodiscard]] bool is_journal_at_stderr();

}  // namespace chainring::io
