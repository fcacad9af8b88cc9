#include "transfer/input/manifest.h"

#include <algorithm>
#include <filesystem>
#include <optional>

#include "base/text.h"
#include "io/directory.h"
#include "protocol/resp.h"
#include "transfer/input/input_file.h"

namespace chainring::transfer {
namespace {

constexpr uint64_t kManifestBytesMax = uint64_t{1} << 20;

struct ManifestLine {
  std::string file, type;
  uint64_t sequence = 0;
};

// A line has pairs of a name and a value, which are quoted like the words of an inline command.
std::optional<ManifestLine> parse_manifest_line(std::string_view text) {
  const std::string terminated = concat(text, '\n');
  protocol::RequestParser parser;
  if (parser.parse(terminated) != protocol::RequestParser::State::ready) return std::nullopt;
  const std::span<const std::string_view> words = parser.args();
  ManifestLine line;
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    if (equals_ignoring_case(words[i], "file")) line.file = words[i + 1];
    if (equals_ignoring_case(words[i], "type")) line.type = words[i + 1];
    if (equals_ignoring_case(words[i], "seq")) line.sequence = parse_uint(words[i + 1]).value_or(0);
  }
  const bool is_name = !line.file.empty() && line.file.find('/') == std::string::npos;
  if (words.size() % 2 != 0 || !is_name || line.sequence == 0) return std::nullopt;
  return line;
}

// A server writes a new manifest under a name that begins with "temp-", and then renames it.
bool has_name_of_manifest(const std::filesystem::path& file) {
  return file.extension() == ".manifest" && !file.filename().string().starts_with("temp-");
}

bool has_name_of_part(const std::filesystem::path& file) {
  const std::string name = (file.extension() == ".gz" ? file.stem() : file.filename()).string();
  return name.ends_with(".base.rdb") || name.ends_with(".base.aof") || name.ends_with(".incr.aof");
}

std::vector<std::filesystem::path> find_files(const std::filesystem::path& directory,
                                              bool (*is_wanted)(const std::filesystem::path&)) {
  std::vector<std::filesystem::path> found;
  if (const Result<io::DirectoryListing> listing = io::list_directory(directory)) {
    for (const std::string& name : listing->files) {
      if (is_wanted(name)) found.push_back(directory / name);
    }
  }
  return found;
}

Result<std::vector<std::string>> read_manifest(const std::filesystem::path& path) {
  std::error_code error;
  if (const uint64_t bytes = std::filesystem::file_size(path, error); error || bytes > kManifestBytesMax) {
    return in_file(path, {ErrorCode::io_error, error ? error.message() : "it is too large for a manifest"});
  }
  const Result<std::string> text = io::read_file(path);
  if (!text) return text.status();
  Result<std::vector<std::string>> files = parse_manifest(*text);
  if (!files) return in_file(path, files.status());
  for (std::string& file : *files) file = (path.parent_path() / file).string();
  return files;
}

}  // namespace

Result<std::vector<std::string>> parse_manifest(std::string_view text) {
  std::vector<std::string> files;
  bool has_base = false;
  uint64_t last_increment = 0;
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view written = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), written.size() + 1));
    if (written.starts_with('#')) continue;
    const std::optional<ManifestLine> line = parse_manifest_line(written);
    if (line && line->type == "b" && !has_base) {
      has_base = true;
      files.insert(files.begin(), line->file);
    } else if (line && line->type == "i" && line->sequence > last_increment) {
      last_increment = line->sequence;
      files.push_back(line->file);
    } else if (!line || line->type != "h") {
      return Status(ErrorCode::corrupt, concat("line ", number, " of the manifest is invalid"));
    }
  }
  if (files.empty()) return Status(ErrorCode::corrupt, "the manifest lists no files");
  return files;
}

Result<std::vector<std::string>> files_of_manifest(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_directory(path, ignored)) {
    return path.ends_with(".manifest") ? read_manifest(path) : std::vector<std::string>();
  }
  const std::vector<std::filesystem::path> manifests = find_files(path, has_name_of_manifest);
  if (manifests.empty()) {
    if (find_files(path, has_name_of_part).empty()) return std::vector<std::string>();
    return in_file(
        path, {ErrorCode::not_found,
               "it has append-only files, but lacks the manifest that says which of them count; copy that file too"});
  }
  if (manifests.size() == 1) return read_manifest(manifests.front());
  return in_file(path, {ErrorCode::invalid_argument, "it has several manifests; give those that you want by name"});
}

bool is_part_of_append_only_directory(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path file = std::filesystem::absolute(path, ignored);
  if (has_name_of_part(file)) return true;
  // After an upgrade from Redis 6, the base file keeps its old name.
  return std::ranges::any_of(find_files(file.parent_path(), has_name_of_manifest),
                             [&](const std::filesystem::path& manifest) {
                               const Result<std::vector<std::string>> listed = read_manifest(manifest);
                               return listed && std::ranges::count(*listed, file.string()) > 0;
                             });
}

}  // namespace chainring::transfer
