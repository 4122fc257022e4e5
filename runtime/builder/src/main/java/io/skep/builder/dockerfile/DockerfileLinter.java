package io.skep.builder.dockerfile;

import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** Applies the lint rules that need only the text of a Dockerfile. */
public final class DockerfileLinter {
    private static final Pattern SECRET = Pattern.compile(
            "(?:.*_)?(?:apikey|auth|credentials?|key|password|pword|passwd|secret|token)(?:_.*)?",
            Pattern.CASE_INSENSITIVE);
    private static final Pattern PUBLIC = Pattern.compile("(?:.*_)?public(?:_.*)?", Pattern.CASE_INSENSITIVE);
    private static final Set<String> RESERVED = Set.of("scratch", "context");
    private static final Set<String> ONCE = Set.of("CMD", "ENTRYPOINT", "HEALTHCHECK");

    private final List<String> lines;
    private final List<Instruction> instructions;
    private final LintWarnings warnings;
    private final int directiveCount;

    private DockerfileLinter(Dockerfile file, LintWarnings warnings) {
        this.lines = List.of(file.text().split("\n", -1));
        this.instructions = DockerfileReader.read(file.text()).instructions();
        this.directiveCount = file.directives().size();
        this.warnings = warnings;
    }

    public static void lint(Dockerfile file, LintWarnings warnings) {
        DockerfileLinter check = new DockerfileLinter(file, warnings);
        check.checkCasing();
        check.checkInstructions();
    }

    /** Returns whether a variable's name suggests that its value is a secret. */
    public static boolean isSecretName(String name) {
        return SECRET.matcher(name).matches() && !PUBLIC.matcher(name).matches();
    }

    private void warn(LintRule rule, LineRange where, String detail) {
        warnings.add(rule, where, detail);
    }

    /** Checks that the comment before a definition starts with one of the defined names. */
    private void checkDescription(Instruction definition, List<String> names) {
        int before = definition.lines().first() - 2;
        while (before >= 0 && lines.get(before).isBlank()) {
            before--;
        }
        String line = before < directiveCount ? "" : lines.get(before).strip();
        if (line.length() > 1
                && line.startsWith("#")
                && !names.contains(line.substring(1).strip().split(" ", 2)[0])) {
            warn(
                    LintRule.INVALID_DEFINITION_DESCRIPTION,
                    definition.lines(),
                    "Comment for " + definition.keyword() + " should follow the format: `# "
                            + (names.size() == 1 ? names.getFirst() : "<arg_key>") + " <description>`");
        }
    }

    /** Returns an instruction's keyword in its original case. */
    private String originalKeyword(Instruction instruction) {
        String line = lines.get(instruction.lines().first() - 1).stripLeading();
        int length = instruction.keyword().length();
        return line.length() < length ? instruction.keyword() : line.substring(0, length);
    }

    private static boolean isLower(String word) {
        return word.equals(word.toLowerCase(Locale.ROOT));
    }

    private static boolean isUpper(String word) {
        return word.equals(word.toUpperCase(Locale.ROOT));
    }

    private void checkCasing() {
        long lower = instructions.stream()
                .filter(each -> isLower(originalKeyword(each)))
                .count();
        long upper = instructions.stream()
                .filter(each -> isUpper(originalKeyword(each)))
                .count();
        for (Instruction each : instructions) {
            String word = originalKeyword(each);
            if (lower > upper ? !isLower(word) : !isUpper(word)) {
                warn(
                        LintRule.CONSISTENT_INSTRUCTION_CASING,
                        each.lines(),
                        "Command '" + word + "' should match the case of the command majority ("
                                + (lower > upper ? "lowercase" : "uppercase") + ")");
            }
            if (each.heredocs().isEmpty()) {
                for (int line = each.lines().first(); line < each.lines().last(); line++) {
                    if (lines.get(line - 1).isBlank()) {
                        warn(
                                LintRule.NO_EMPTY_CONTINUATION,
                                new LineRange(each.lines().last(), each.lines().last()),
                                "Empty continuation line");
                        break;
                    }
                }
            }
        }
    }

    /** The instructions seen so far in a stage. */
    private static final class StageState {
        final Map<String, LineRange> once = new HashMap<>();
        boolean directory;
        boolean shell;
    }

    private void checkInstructions() {
        Map<String, StageState> stages = new HashMap<>();
        StageState said = new StageState();
        for (Instruction each : instructions) {
            String keyword = each.keyword();
            if (keyword.equals("FROM")) {
                said = checkFrom(each, stages);
                continue;
            }
            LineRange before = ONCE.contains(keyword) ? said.once.put(keyword, each.lines()) : null;
            if (before != null) {
                // Report the earlier instruction, because it is the one without effect.
                warn(
                        LintRule.MULTIPLE_INSTRUCTIONS_DISALLOWED,
                        before,
                        "Multiple " + keyword
                                + " instructions should not be used in the same stage because only the last one will be"
                                + " used");
            }
            switch (keyword) {
                case "SHELL" -> said.shell = true;
                case "WORKDIR" -> {
                    if (!said.directory
                            && !each.rest().startsWith("/")
                            && !each.rest().startsWith("$")) {
                        warn(
                                LintRule.WORKDIR_RELATIVE_PATH,
                                each.lines(),
                                "Relative workdir \"" + each.rest()
                                        + "\" can have unexpected results if the base image changes");
                    }
                    said.directory = true;
                }
                case "MAINTAINER" ->
                    warn(
                            LintRule.MAINTAINER_DEPRECATED,
                            each.lines(),
                            "Maintainer instruction is deprecated in favor of using label");
                case "CMD", "ENTRYPOINT" -> {
                    if (!said.shell && JsonStringArray.parse(each.rest()).isEmpty()) {
                        warn(
                                LintRule.JSON_ARGS_RECOMMENDED,
                                each.lines(),
                                "JSON arguments recommended for " + keyword
                                        + " to prevent unintended behavior related to OS signals");
                    }
                }
                case "ENV", "LABEL", "ARG" -> checkKeyValues(each);
                default -> {
                    // No rules apply to other instructions.
                }
            }
        }
    }

    private void checkKeyValues(Instruction instruction) {
        String keyword = instruction.keyword();
        String first = WordSplitter.splitAtWhitespace(instruction.rest()).getFirst();
        boolean legacy = !keyword.equals("ARG") && first.indexOf('=') < 0;
        if (legacy) {
            warn(
                    LintRule.LEGACY_KEY_VALUE_FORMAT,
                    instruction.lines(),
                    "\"" + keyword + " key=value\" should be used instead of legacy \"" + keyword
                            + " key value\" format");
        }
        if (keyword.equals("LABEL")) {
            return;
        }
        List<String> words = legacy ? List.of(first) : WordSplitter.split(instruction.rest(), '\\');
        List<String> names = words.stream().map(word -> word.split("=", 2)[0]).toList();
        if (keyword.equals("ARG")) {
            checkDescription(instruction, names);
        }
        for (String name : names) {
            if (isSecretName(name)) {
                warn(
                        LintRule.SECRETS_USED_IN_ARG_OR_ENV,
                        instruction.lines(),
                        "Do not use ARG or ENV instructions for sensitive data (" + keyword + " \"" + name + "\")");
            }
        }
    }

    private StageState checkFrom(Instruction from, Map<String, StageState> stages) {
        List<String> words = WordSplitter.splitAtWhitespace(from.rest());
        StageState said = new StageState();
        StageState base = stages.get(words.getFirst().toLowerCase(Locale.ROOT));
        if (base != null) {
            said.directory = base.directory;
            said.shell = base.shell;
        }
        String name = words.size() == 3 ? words.get(2) : "";
        if (!name.isEmpty()) {
            checkStageName(from, words.get(1), name, stages);
            checkDescription(from, List.of(name.toLowerCase(Locale.ROOT)));
            stages.put(name.toLowerCase(Locale.ROOT), said);
        }
        for (String flag : from.flags()) {
            String platform = flag.substring(flag.indexOf('=') + 1);
            if (platform.equals("$TARGETPLATFORM") || platform.equals("${TARGETPLATFORM}")) {
                warn(
                        LintRule.REDUNDANT_TARGET_PLATFORM,
                        from.lines(),
                        "Setting platform to predefined " + platform
                                + " in FROM is redundant as this is the default behavior");
            } else if (platform.indexOf('$') < 0
                    && List.of(platform.split("/", -1)).stream()
                            .noneMatch(part -> name.toLowerCase(Locale.ROOT).contains(part))) {
                warn(
                        LintRule.FROM_PLATFORM_FLAG_CONST_DISALLOWED,
                        from.lines(),
                        "FROM --platform flag should not use constant value \"" + platform + "\"");
            }
        }
        return said;
    }

    private void checkStageName(Instruction from, String as, String name, Map<String, StageState> stages) {
        if (isLower(originalKeyword(from)) != isLower(as)) {
            warn(
                    LintRule.FROM_AS_CASING,
                    from.lines(),
                    "'" + as + "' and '" + originalKeyword(from) + "' keywords' casing do not match");
        }
        if (!isLower(name)) {
            warn(LintRule.STAGE_NAME_CASING, from.lines(), "Stage name '" + name + "' should be lowercase");
        }
        String lower = name.toLowerCase(Locale.ROOT);
        if (RESERVED.contains(lower)) {
            warn(
                    LintRule.RESERVED_STAGE_NAME,
                    from.lines(),
                    "Stage name should not use the same name as reserved stage \"" + name + "\"");
        }
        if (stages.containsKey(lower)) {
            warn(
                    LintRule.DUPLICATE_STAGE_NAME,
                    from.lines(),
                    "Duplicate stage name \"" + name + "\", stage names should be unique");
        }
    }
}
