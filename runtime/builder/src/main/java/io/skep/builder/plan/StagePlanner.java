package io.skep.builder.plan;

import io.skep.builder.dockerfile.DockerfileCommand;
import io.skep.builder.dockerfile.DockerfileCommand.CommandLine;
import io.skep.builder.dockerfile.DockerfileCommand.KeyValue;
import io.skep.builder.dockerfile.Heredoc;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.dockerfile.ShellExpansion;
import io.skep.builder.dockerfile.Stage;
import io.skep.builder.plan.BuildPlan.HistoryEntry;
import io.skep.builder.plan.BuildStep.Label;
import io.skep.common.text.GoDuration;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Applies the commands of one stage in order, tracking its file system, image configuration and variables. */
final class StagePlanner {
    private static final String PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    private static final List<String> SHELL = List.of("/bin/sh", "-c");
    private static final String SCRIPT = "/dev/pipes/";

    private final Planner planner;
    private final Stage stage;
    private final String shownName;
    private final List<Stage.Entry> entries;
    private final int stepCount;
    private final ImageConfigDraft image;
    private final List<HistoryEntry> history;

    /** The variables set by ENV and ARG; the later instruction wins. */
    private final Map<String, String> variables;

    /** The ARG values, for the image history; null for an argument without a value. */
    private final Map<String, @Nullable String> arguments;

    private final List<BuildPlan.Instruction> instructions = new ArrayList<>();

    private BuildStep files;
    private int stepNumber;
    private boolean ownCommand;

    private StagePlanner(
            Planner planner,
            Stage stage,
            String shownName,
            List<Stage.Entry> triggers,
            ImageConfigDraft image,
            boolean countsBase,
            List<HistoryEntry> history,
            Map<String, String> variables,
            Map<String, @Nullable String> arguments,
            BuildStep files) {
        this.planner = planner;
        this.stage = stage;
        this.shownName = shownName;
        this.entries = new ArrayList<>(triggers);
        this.entries.addAll(stage.entries());
        this.image = image;
        this.history = new ArrayList<>(history);
        this.variables = new LinkedHashMap<>(variables);
        this.arguments = new LinkedHashMap<>(arguments);
        this.files = files;
        this.stepNumber = countsBase ? 1 : 0;
        this.stepCount = stepNumber
                + (int) entries.stream().filter(StagePlanner::createsLayer).count();
    }

    /** Starts a stage from the result of another stage. */
    static StagePlanner fromStage(Planner planner, Stage stage, String shownName, StagePlanner other) {
        ImageConfigDraft image = other.image.copy();
        List<Stage.Entry> triggers = Planner.parseTriggers("stage " + stage.base(), image.getStrings("OnBuild"));
        image.put("OnBuild", null);
        return new StagePlanner(
                planner,
                stage,
                shownName,
                triggers,
                image,
                false,
                other.history,
                other.variables,
                other.arguments,
                other.files);
    }

    /** Starts a stage with an empty file system. */
    static StagePlanner fromScratch(Planner planner, Stage stage, String shownName, String platform) {
        String[] parts = platform.split("/", 3);
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("architecture", parts.length > 1 ? parts[1] : "");
        document.put("os", parts[0]);
        if (parts.length > 2) {
            document.put("variant", parts[2]);
        }
        Map<String, Object> config = new LinkedHashMap<>();
        config.put("Env", List.of("PATH=" + PATH));
        config.put("WorkingDir", "/");
        document.put("config", config);
        return new StagePlanner(
                planner,
                stage,
                shownName,
                List.of(),
                new ImageConfigDraft(document),
                false,
                List.of(),
                Map.of("PATH", PATH),
                Map.of(),
                new BuildStep.Scratch(new Label(stage.text(), stage.text(), stage.lines())));
    }

    /** Starts a stage by copying a named context into its first layer. */
    static StagePlanner fromContext(
            Planner planner, Stage stage, String shownName, String platform, BuildStep.NamedContext files) {
        StagePlanner begun = fromScratch(planner, stage, shownName, platform);
        begun.files = new BuildStep.Copy(
                begun.files,
                files,
                List.of("/"),
                List.of(),
                List.of(),
                "/",
                "",
                "",
                List.of(),
                false,
                false,
                new Label("[" + shownName.strip() + "] " + stage.text(), stage.text(), stage.lines()));
        begun.history.add(new HistoryEntry(stage.text() + " # buildkit", begun.files));
        return begun;
    }

    static StagePlanner fromImage(Planner planner, Stage stage, String shownName, BaseImage base) {
        ImageConfigDraft image = new ImageConfigDraft(base.config());
        List<Stage.Entry> triggers = Planner.parseTriggers(base.name(), image.getStrings("OnBuild"));
        image.put("OnBuild", null);
        Map<String, String> variables = new LinkedHashMap<>();
        for (String variable : image.getStrings("Env")) {
            int equals = variable.indexOf('=');
            variables.put(
                    equals < 0 ? variable : variable.substring(0, equals),
                    equals < 0 ? "" : variable.substring(equals + 1));
        }
        int count = 1
                + (int) triggers.stream().filter(StagePlanner::createsLayer).count()
                + (int) stage.entries().stream()
                        .filter(StagePlanner::createsLayer)
                        .count();
        Label label =
                new Label("[" + shownName + number(1, count) + "] FROM " + base.name(), stage.text(), stage.lines());
        return new StagePlanner(
                planner,
                stage,
                shownName,
                triggers,
                image,
                true,
                List.of(),
                variables,
                Map.of(),
                new BuildStep.Base(base, label));
    }

    private static boolean createsLayer(Stage.Entry entry) {
        return switch (entry.command()) {
            case DockerfileCommand.Run _, DockerfileCommand.Copy _, DockerfileCommand.Workdir _ -> true;
            default -> false;
        };
    }

    private static String number(int number, int count) {
        String all = Integer.toString(count);
        return " ".repeat(all.length() - Integer.toString(number).length()) + number + "/" + all;
    }

    BuildStep files() {
        return files;
    }

    ImageConfigDraft image() {
        return image;
    }

    List<HistoryEntry> history() {
        return history;
    }

    void addLabels(Map<String, String> labels) {
        labels.forEach((name, value) -> image.putEntry("Labels", name, value));
    }

    void dispatch() throws InterruptedException {
        int triggers = entries.size() - stage.entries().size();
        for (Stage.Entry trigger : entries.subList(0, triggers)) {
            dispatch(trigger);
        }
        instructions.add(new BuildPlan.Instruction(stage.text(), files));
        for (Stage.Entry entry : stage.entries()) {
            dispatch(entry);
            instructions.add(new BuildPlan.Instruction(RemoteUrl.redactCredentials(entry.text()), files));
        }
    }

    List<BuildPlan.Instruction> instructions() {
        return instructions;
    }

    private void dispatch(Stage.Entry entry) throws InterruptedException {
        LineRange lines = entry.lines();
        switch (entry.command()) {
            case DockerfileCommand.Arg arg -> arg(arg, lines);
            case DockerfileCommand.Env env -> {
                Map<String, String> values = expanded(env.pairs(), lines);
                values.forEach((name, value) -> {
                    image.setEnv(name, value);
                    variables.put(name, value);
                });
                addHistory("ENV " + joined(values));
            }
            case DockerfileCommand.Label label -> {
                Map<String, String> values = expanded(label.pairs(), lines);
                addLabels(values);
                addHistory("LABEL " + joined(values));
            }
            case DockerfileCommand.Run run -> run(run, entry);
            case DockerfileCommand.Copy copy -> copy(copy, entry);
            case DockerfileCommand.Cmd cmd -> {
                List<String> words = words(cmd.commandLine());
                image.put("Cmd", words);
                image.put("ArgsEscaped", true);
                ownCommand = true;
                addHistory("CMD " + quoted(words));
            }
            case DockerfileCommand.Entrypoint entrypoint -> {
                List<String> words = words(entrypoint.commandLine());
                image.put("Entrypoint", words);
                if (!ownCommand) {
                    // The inherited CMD holds arguments for the previous entrypoint.
                    image.put("Cmd", null);
                }
                addHistory("ENTRYPOINT " + quoted(words));
            }
            case DockerfileCommand.Shell shell -> {
                image.put("Shell", shell.words());
                addHistory("SHELL " + listed(shell.words()));
            }
            case DockerfileCommand.Workdir workdir -> {
                String requested = expand(workdir.path(), lines);
                String path = Path.of("/", image.getString("WorkingDir"))
                        .resolve(requested)
                        .normalize()
                        .toString();
                // An absolute path is stored as written.
                String shown = requested.startsWith("/") ? requested : path;
                image.put("WorkingDir", shown);
                Label label = nextLabel(entry.text(), lines);
                if (path.equals("/")) {
                    // The root directory always exists.
                    addHistory("WORKDIR /");
                } else {
                    files = new BuildStep.Mkdir(files, path, image.getString("User"), label);
                    history.add(new HistoryEntry("WORKDIR " + shown, files));
                }
            }
            case DockerfileCommand.User user -> {
                image.put("User", expand(user.user(), lines));
                addHistory("USER " + image.getString("User"));
            }
            case DockerfileCommand.Expose expose -> expose(expose, lines);
            case DockerfileCommand.Volume volume -> {
                List<String> paths =
                        volume.paths().stream().map(path -> expand(path, lines)).toList();
                paths.forEach(path -> image.putEntry("Volumes", path, Map.of()));
                addHistory("VOLUME " + listed(paths));
            }
            case DockerfileCommand.StopSignal signal -> {
                String name = expand(signal.signal(), lines);
                if (!StopSignals.isKnown(name)) {
                    throw new BuildException("invalid signal: " + name, lines);
                }
                image.put("StopSignal", name);
                addHistory("STOPSIGNAL " + name);
            }
            case DockerfileCommand.Healthcheck check -> healthcheck(check);
            case DockerfileCommand.OnBuild onBuild -> image.appendString("OnBuild", onBuild.instruction());
            case DockerfileCommand.Maintainer maintainer -> {
                image.setAuthor(maintainer.name());
                addHistory("MAINTAINER " + maintainer.name());
            }
        }
    }

    private void addHistory(String createdBy) {
        history.add(new HistoryEntry(createdBy, null));
    }

    private Label nextLabel(String text, LineRange lines) {
        stepNumber++;
        String shown = RemoteUrl.redactCredentials(text);
        return new Label("[" + shownName + number(stepNumber, stepCount) + "] " + shown, shown, lines, stage.name());
    }

    private String expand(String text, LineRange lines) {
        return planner.expand(text, name -> variable(name, lines), lines);
    }

    private @Nullable String variable(String name, LineRange lines) {
        if (!variables.containsKey(name) && !arguments.containsKey(name)) {
            planner.linter().reportUndefined(name, variables.keySet(), lines);
        }
        return variables.get(name);
    }

    /** Expands all pairs with the variable values from before the instruction. */
    private Map<String, String> expanded(List<KeyValue> pairs, LineRange lines) {
        Map<String, String> values = new LinkedHashMap<>();
        pairs.forEach(pair -> values.put(expand(pair.name(), lines), expand(pair.text(), lines)));
        return values;
    }

    private void arg(DockerfileCommand.Arg arg, LineRange lines) {
        List<String> shown = new ArrayList<>();
        for (KeyValue pair : arg.pairs()) {
            String name = pair.name();
            String value = planner.argument(name);
            if (value == null) {
                value = pair.value() == null ? planner.global(name) : expand(pair.text(), lines);
            }
            if (value != null) {
                variables.put(name, value);
            }
            arguments.put(name, value);
            shown.add(value == null ? name : name + "=" + value);
        }
        addHistory("ARG " + String.join(" ", shown));
    }

    private void expose(DockerfileCommand.Expose expose, LineRange lines) {
        TreeSet<String> ports = new TreeSet<>();
        try {
            for (String port : expose.ports()) {
                for (String word : ShellExpansion.expandWords(port, planner.escape(), variables::get)) {
                    planner.linter().checkExpose(word, lines);
                    ports.addAll(ExposedPorts.parse(word));
                }
            }
        } catch (IllegalArgumentException e) {
            throw new BuildException(String.valueOf(e.getMessage()), lines);
        }
        ports.forEach(port -> image.putEntry("ExposedPorts", port, Map.of()));
        addHistory("EXPOSE " + listed(List.copyOf(ports)));
    }

    private void healthcheck(DockerfileCommand.Healthcheck check) {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put("Test", check.test());
        Map<String, Long> numbers = new LinkedHashMap<>();
        numbers.put("Interval", check.intervalNanos());
        numbers.put("Timeout", check.timeoutNanos());
        numbers.put("StartPeriod", check.startPeriodNanos());
        numbers.put("StartInterval", check.startIntervalNanos());
        numbers.put("Retries", (long) check.retries());
        numbers.values().removeIf(number -> number == 0);
        tree.putAll(numbers);
        image.put("Healthcheck", tree);
        StringBuilder text = new StringBuilder("HEALTHCHECK &{").append(quoted(check.test()));
        for (long nanos : List.of(
                check.intervalNanos(), check.timeoutNanos(), check.startPeriodNanos(), check.startIntervalNanos())) {
            text.append(" \"").append(GoDuration.format(nanos)).append('"');
        }
        addHistory(text.append(" '")
                .append(character(check.retries()))
                .append("'}")
                .toString());
    }

    /** Formats a number as a Go character literal, which is how BuildKit writes the retries in the history. */
    private static String character(int number) {
        int named = "\u0007\b\t\n\u000b\f\r".indexOf(number);
        if (named >= 0) {
            return "\\" + "abtnvfr".charAt(named);
        }
        return number >= ' ' && number < 127 ? Character.toString(number) : "\\x%02x".formatted(number);
    }

    private List<String> shell() {
        List<String> shell = image.getStrings("Shell");
        return shell.isEmpty() ? SHELL : shell;
    }

    private List<String> words(CommandLine program) {
        if (!program.shell()) {
            return program.words();
        }
        List<String> words = new ArrayList<>(shell());
        words.addAll(program.words());
        return List.copyOf(words);
    }

    private void run(DockerfileCommand.Run run, Stage.Entry entry) throws InterruptedException {
        List<String> words = new ArrayList<>(words(run.commandLine()));
        String script = null;
        String title = entry.text();
        if (!run.heredocs().isEmpty()) {
            Heredoc first = run.heredocs().getFirst();
            boolean alone = run.heredocs().size() == 1
                    && run.commandLine().words().getFirst().matches("<<-?\\S+");
            if (alone) {
                title += " (" + first.content().lines().findFirst().orElse("") + "...)";
            }
            if (alone && first.content().startsWith("#!")) {
                script = first.content();
                words = new ArrayList<>(shell());
                words.add(SCRIPT + first.name());
            } else if (alone) {
                words.set(words.size() - 1, first.content());
            } else {
                StringBuilder line = new StringBuilder(words.removeLast());
                run.heredocs()
                        .forEach(
                                each -> line.append('\n').append(each.content()).append(each.name()));
                words.add(line.toString());
            }
        }
        Map<String, String> environment = new LinkedHashMap<>(planner.proxies());
        environment.putAll(variables);
        environment.putIfAbsent("PATH", PATH);
        List<BuildStep.Mount> mounts = new ArrayList<>();
        List<BuildStep.Secret> secrets = new ArrayList<>();
        List<BuildStep.SshAgent> agents = new ArrayList<>();
        for (String text : run.mounts()) {
            try {
                MountOptions options = new MountOptions(text, value -> expand(value, entry.lines()));
                if (options.type().equals("ssh")) {
                    agents.add(options.sshAgent(Path.of("/", image.getString("WorkingDir")), agents.size()));
                } else if (options.type().equals("secret")) {
                    secrets.add(options.secret(Path.of("/", image.getString("WorkingDir"))));
                } else {
                    mounts.add(mount(options, entry.lines()));
                }
            } catch (IllegalArgumentException e) {
                throw new BuildException(String.valueOf(e.getMessage()), entry.lines());
            }
        }
        files = new BuildStep.Run(
                files,
                image.platform(),
                List.copyOf(words),
                environment.entrySet().stream()
                        .map(each -> each.getKey() + "=" + each.getValue())
                        .toList(),
                image.getString("User"),
                image.getString("WorkingDir").isEmpty() ? "/" : image.getString("WorkingDir"),
                run.network(),
                planner.builtInArgument("BUILDKIT_SANDBOX_HOSTNAME").orElse("buildkitsandbox"),
                script,
                List.copyOf(mounts),
                List.copyOf(secrets),
                List.copyOf(agents),
                nextLabel(title, entry.lines()));
        StringBuilder shown = new StringBuilder("RUN ");
        if (!arguments.isEmpty()) {
            shown.append('|').append(arguments.size()).append(' ');
            arguments.forEach((name, value) -> shown.append(name)
                    .append('=')
                    .append(variables.getOrDefault(name, value == null ? "" : value))
                    .append(' '));
        }
        history.add(new HistoryEntry(
                shown.append(String.join(" ", words)).append(" # buildkit").toString(), files));
    }

    private BuildStep.Mount mount(MountOptions options, LineRange lines) throws InterruptedException {
        String target = Path.of("/", image.getString("WorkingDir"))
                .resolve(options.get("target"))
                .normalize()
                .toString();
        String from = options.get("from");
        BuildStep.Mount.Kind kind = switch (options.type()) {
            case "bind" -> BuildStep.Mount.Kind.BIND;
            case "cache" -> BuildStep.Mount.Kind.CACHE;
            case "tmpfs" -> BuildStep.Mount.Kind.TMPFS;
            default -> throw new IllegalArgumentException("unsupported mount type \"" + options.type() + "\"");
        };
        return new BuildStep.Mount(
                kind,
                target,
                options.get("source"),
                from.isEmpty() ? null : planner.resolveFrom(from, stage, lines),
                options.isReadOnly(),
                planner.builtInArgument("BUILDKIT_CACHE_MOUNT_NS")
                                .map(space -> space + "/")
                                .orElse("")
                        + (options.get("id").isEmpty() ? target : options.get("id")),
                options.sharing(),
                options.permissions(0755),
                options.sizeBytes());
    }

    private void copy(DockerfileCommand.Copy copy, Stage.Entry entry) throws InterruptedException {
        LineRange lines = entry.lines();
        BuildStep from = copy.from().isEmpty() ? null : planner.resolveFrom(copy.from(), stage, lines);
        List<String> requested =
                copy.sources().stream().map(source -> expand(source, lines)).toList();
        List<String> sources = new ArrayList<>();
        List<BuildStep.RemoteSource> fetched = new ArrayList<>();
        String checksum = expand(copy.checksum(), lines);
        for (String source : requested) {
            Optional<RemoteUrl> remote = copy.add() ? RemoteUrl.parse(source) : Optional.empty();
            if (remote.isPresent()) {
                fetched.add(new BuildStep.RemoteSource(
                        remote.get(), checksum, copy.keepsGit(), Boolean.TRUE.equals(copy.unpack())));
            } else {
                sources.add(source);
                if (from == null) {
                    planner.linter().checkCopySource(copy, source, lines);
                }
            }
        }
        if (!checksum.isEmpty() && fetched.size() != 1) {
            throw new BuildException("checksum requires exactly one remote source", lines);
        }
        String target = expand(copy.target(), lines);
        String owner = expand(copy.owner(), lines);
        String mode = expand(copy.mode(), lines);
        List<BuildStep.Inline> inlines = new ArrayList<>();
        for (Heredoc heredoc : copy.heredocs()) {
            inlines.add(new BuildStep.Inline(
                    heredoc.name(), heredoc.expand() ? expandHeredoc(heredoc, lines) : heredoc.content()));
        }
        StringBuilder shown = new StringBuilder(copy.add() ? "ADD" : "COPY");
        shown.append(owner.isEmpty() ? "" : " --chown=" + owner);
        shown.append(mode.isEmpty() ? "" : " --chmod=" + mode);
        requested.forEach(source -> shown.append(' ').append(RemoteUrl.redactCredentials(source)));
        inlines.forEach(inline -> shown.append(" <<").append(inline.name()));
        shown.append(' ').append(target);
        Path directory = Path.of("/", image.getString("WorkingDir"));
        String whole = directory.resolve(target).normalize().toString();
        boolean asDirectory = target.endsWith("/") || target.endsWith("/.") || target.equals(".") || target.isEmpty();
        files = new BuildStep.Copy(
                files,
                from,
                List.copyOf(sources),
                List.copyOf(inlines),
                List.copyOf(fetched),
                asDirectory && !whole.equals("/") ? whole + "/" : whole,
                owner,
                mode,
                copy.excludes().stream().map(each -> expand(each, lines)).toList(),
                copy.parents(),
                copy.add() && (copy.unpack() == null || copy.unpack()),
                nextLabel(entry.text(), lines));
        history.add(new HistoryEntry(shown.append(" # buildkit").toString(), files));
    }

    private String expandHeredoc(Heredoc heredoc, LineRange lines) {
        try {
            // Heredocs always use the backslash, regardless of the escape directive.
            return ShellExpansion.expandHeredoc(heredoc.content(), '\\', name -> variable(name, lines));
        } catch (IllegalArgumentException e) {
            throw new BuildException(String.valueOf(e.getMessage()), lines);
        }
    }

    private static String joined(Map<String, String> values) {
        List<String> pairs = new ArrayList<>();
        values.forEach((name, value) -> pairs.add(name + "=" + value));
        return String.join(" ", pairs);
    }

    private static String listed(List<String> words) {
        return "[" + String.join(" ", words) + "]";
    }

    private static String quoted(List<String> words) {
        return listed(words.stream()
                .map(word ->
                        "\"" + word.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n") + "\"")
                .toList());
    }
}
