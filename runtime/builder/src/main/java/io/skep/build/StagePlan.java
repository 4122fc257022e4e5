package io.skep.build;

import io.skep.build.Plan.Happening;
import io.skep.build.Step.Label;
import io.skep.build.dockerfile.Command;
import io.skep.build.dockerfile.Command.Pair;
import io.skep.build.dockerfile.Command.Program;
import io.skep.build.dockerfile.Expansion;
import io.skep.build.dockerfile.GoDuration;
import io.skep.build.dockerfile.Heredoc;
import io.skep.build.dockerfile.Lines;
import io.skep.build.dockerfile.Stage;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Applies the commands of one stage in order, tracking its file system, image configuration and variables. */
final class StagePlan {
    private static final String PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    private static final List<String> SHELL = List.of("/bin/sh", "-c");
    private static final String SCRIPT = "/dev/pipes/";

    private final Planner planner;
    private final Stage stage;
    private final String shownName;
    private final List<Stage.Entry> entries;
    private final int stepCount;
    private final ImageDraft image;
    private final List<Happening> history;

    /** What ENV and ARG have set; the later one wins. */
    private final Map<String, String> variables;

    /** What ARG has set, for the history; null for what was given no value. */
    private final Map<String, @Nullable String> arguments;

    private final List<Plan.Instruction> instructions = new ArrayList<>();

    private Step files;
    private int stepNumber;
    private boolean ownCommand;

    private StagePlan(
            Planner planner,
            Stage stage,
            String shownName,
            List<Stage.Entry> triggers,
            ImageDraft image,
            boolean countsBase,
            List<Happening> history,
            Map<String, String> variables,
            Map<String, @Nullable String> arguments,
            Step files) {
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
                + (int) entries.stream().filter(StagePlan::makesFiles).count();
    }

    /** Begins a stage where another ended. */
    static StagePlan on(Planner planner, Stage stage, String shownName, StagePlan other) {
        ImageDraft image = other.image.copy();
        List<Stage.Entry> triggers = Planner.triggers("stage " + stage.base(), image.texts("OnBuild"));
        image.put("OnBuild", null);
        return new StagePlan(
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

    /** Begins a stage without files. */
    static StagePlan ofNothing(Planner planner, Stage stage, String shownName, String platform) {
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
        return new StagePlan(
                planner,
                stage,
                shownName,
                List.of(),
                new ImageDraft(document),
                false,
                List.of(),
                Map.of("PATH", PATH),
                Map.of(),
                new Step.Scratch(new Label(stage.text(), stage.text(), stage.lines())));
    }

    /** Begins a stage with files that are no layer yet. */
    static StagePlan ofFiles(Planner planner, Stage stage, String shownName, String platform, Step.Files files) {
        StagePlan begun = ofNothing(planner, stage, shownName, platform);
        begun.files = new Step.Copy(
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
        begun.history.add(new Happening(stage.text() + " # buildkit", begun.files));
        return begun;
    }

    /** Begins a stage with an image. */
    static StagePlan of(Planner planner, Stage stage, String shownName, BaseImage base) {
        ImageDraft image = new ImageDraft(base.document());
        List<Stage.Entry> triggers = Planner.triggers(base.name(), image.texts("OnBuild"));
        image.put("OnBuild", null);
        Map<String, String> variables = new LinkedHashMap<>();
        for (String variable : image.texts("Env")) {
            int equals = variable.indexOf('=');
            variables.put(
                    equals < 0 ? variable : variable.substring(0, equals),
                    equals < 0 ? "" : variable.substring(equals + 1));
        }
        int count = 1
                + (int) triggers.stream().filter(StagePlan::makesFiles).count()
                + (int) stage.entries().stream().filter(StagePlan::makesFiles).count();
        Label label =
                new Label("[" + shownName + number(1, count) + "] FROM " + base.name(), stage.text(), stage.lines());
        return new StagePlan(
                planner,
                stage,
                shownName,
                triggers,
                image,
                true,
                List.of(),
                variables,
                Map.of(),
                new Step.Base(base, label));
    }

    private static boolean makesFiles(Stage.Entry entry) {
        return switch (entry.command()) {
            case Command.Run _, Command.Copy _, Command.Workdir _ -> true;
            default -> false;
        };
    }

    private static String number(int number, int count) {
        String all = Integer.toString(count);
        return " ".repeat(all.length() - Integer.toString(number).length()) + number + "/" + all;
    }

    Step files() {
        return files;
    }

    ImageDraft image() {
        return image;
    }

    List<Happening> history() {
        return history;
    }

    void label(Map<String, String> labels) {
        labels.forEach((name, value) -> image.putInto("Labels", name, value));
    }

    void follow() throws InterruptedException {
        int triggers = entries.size() - stage.entries().size();
        for (Stage.Entry trigger : entries.subList(0, triggers)) {
            follow(trigger);
        }
        instructions.add(new Plan.Instruction(stage.text(), files));
        for (Stage.Entry entry : stage.entries()) {
            follow(entry);
            instructions.add(new Plan.Instruction(Remote.withoutLogins(entry.text()), files));
        }
    }

    List<Plan.Instruction> instructions() {
        return instructions;
    }

    private void follow(Stage.Entry entry) throws InterruptedException {
        Lines lines = entry.lines();
        switch (entry.command()) {
            case Command.Arg arg -> arg(arg, lines);
            case Command.Env env -> {
                Map<String, String> values = expanded(env.pairs(), lines);
                values.forEach((name, value) -> {
                    image.variable(name, value);
                    variables.put(name, value);
                });
                happened("ENV " + joined(values));
            }
            case Command.Label label -> {
                Map<String, String> values = expanded(label.pairs(), lines);
                label(values);
                happened("LABEL " + joined(values));
            }
            case Command.Run run -> run(run, entry);
            case Command.Copy copy -> copy(copy, entry);
            case Command.Cmd cmd -> {
                List<String> words = words(cmd.program());
                image.put("Cmd", words);
                image.put("ArgsEscaped", true);
                ownCommand = true;
                happened("CMD " + quoted(words));
            }
            case Command.Entrypoint entrypoint -> {
                List<String> words = words(entrypoint.program());
                image.put("Entrypoint", words);
                if (!ownCommand) {
                    // The old arguments were for the old program.
                    image.put("Cmd", null);
                }
                happened("ENTRYPOINT " + quoted(words));
            }
            case Command.Shell shell -> {
                image.put("Shell", shell.words());
                happened("SHELL " + listed(shell.words()));
            }
            case Command.Workdir workdir -> {
                String asked = expand(workdir.path(), lines);
                String path = Path.of("/", image.text("WorkingDir"))
                        .resolve(asked)
                        .normalize()
                        .toString();
                // An absolute one is kept as it was typed.
                String shown = asked.startsWith("/") ? asked : path;
                image.put("WorkingDir", shown);
                Label label = next(entry.text(), lines);
                if (path.equals("/")) {
                    // It is always there.
                    happened("WORKDIR /");
                } else {
                    files = new Step.Folder(files, path, image.text("User"), label);
                    history.add(new Happening("WORKDIR " + shown, files));
                }
            }
            case Command.User user -> {
                image.put("User", expand(user.user(), lines));
                happened("USER " + image.text("User"));
            }
            case Command.Expose expose -> expose(expose, lines);
            case Command.Volume volume -> {
                List<String> paths =
                        volume.paths().stream().map(path -> expand(path, lines)).toList();
                paths.forEach(path -> image.putInto("Volumes", path, Map.of()));
                happened("VOLUME " + listed(paths));
            }
            case Command.StopSignal signal -> {
                String name = expand(signal.signal(), lines);
                if (!StopSignals.isKnown(name)) {
                    throw new BuildException("invalid signal: " + name, lines);
                }
                image.put("StopSignal", name);
                happened("STOPSIGNAL " + name);
            }
            case Command.Healthcheck check -> healthcheck(check);
            case Command.OnBuild onBuild -> image.addText("OnBuild", onBuild.instruction());
            case Command.Maintainer maintainer -> {
                image.author(maintainer.name());
                happened("MAINTAINER " + maintainer.name());
            }
        }
    }

    private void happened(String createdBy) {
        history.add(new Happening(createdBy, null));
    }

    private Label next(String text, Lines lines) {
        stepNumber++;
        String shown = Remote.withoutLogins(text);
        return new Label("[" + shownName + number(stepNumber, stepCount) + "] " + shown, shown, lines, stage.name());
    }

    private String expand(String text, Lines lines) {
        return planner.expand(text, name -> variable(name, lines), lines);
    }

    private @Nullable String variable(String name, Lines lines) {
        if (!variables.containsKey(name) && !arguments.containsKey(name)) {
            planner.check().undefined(name, variables.keySet(), lines);
        }
        return variables.get(name);
    }

    /** Replaces variables by what they were before the instruction. */
    private Map<String, String> expanded(List<Pair> pairs, Lines lines) {
        Map<String, String> values = new LinkedHashMap<>();
        pairs.forEach(pair -> values.put(expand(pair.name(), lines), expand(pair.text(), lines)));
        return values;
    }

    private void arg(Command.Arg arg, Lines lines) {
        List<String> shown = new ArrayList<>();
        for (Pair pair : arg.pairs()) {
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
        happened("ARG " + String.join(" ", shown));
    }

    private void expose(Command.Expose expose, Lines lines) {
        TreeSet<String> ports = new TreeSet<>();
        try {
            for (String port : expose.ports()) {
                for (String word : Expansion.words(port, planner.escape(), variables::get)) {
                    planner.check().exposed(word, lines);
                    ports.addAll(Ports.parse(word));
                }
            }
        } catch (IllegalArgumentException e) {
            throw new BuildException(String.valueOf(e.getMessage()), lines);
        }
        ports.forEach(port -> image.putInto("ExposedPorts", port, Map.of()));
        happened("EXPOSE " + listed(List.copyOf(ports)));
    }

    private void healthcheck(Command.Healthcheck check) {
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
        happened(text.append(" '")
                .append(character(check.retries()))
                .append("'}")
                .toString());
    }

    /** Returns a number as Go shows it where a letter is wanted, which is how BuildKit writes the retries. */
    private static String character(int number) {
        int named = "\u0007\b\t\n\u000b\f\r".indexOf(number);
        if (named >= 0) {
            return "\\" + "abtnvfr".charAt(named);
        }
        return number >= ' ' && number < 127 ? Character.toString(number) : "\\x%02x".formatted(number);
    }

    private List<String> shell() {
        List<String> shell = image.texts("Shell");
        return shell.isEmpty() ? SHELL : shell;
    }

    private List<String> words(Program program) {
        if (!program.shell()) {
            return program.words();
        }
        List<String> words = new ArrayList<>(shell());
        words.addAll(program.words());
        return List.copyOf(words);
    }

    private void run(Command.Run run, Stage.Entry entry) throws InterruptedException {
        List<String> words = new ArrayList<>(words(run.program()));
        String script = null;
        String title = entry.text();
        if (!run.heredocs().isEmpty()) {
            Heredoc first = run.heredocs().getFirst();
            boolean alone = run.heredocs().size() == 1
                    && run.program().words().getFirst().matches("<<-?\\S+");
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
        List<Step.Mount> mounts = new ArrayList<>();
        List<Step.Secret> secrets = new ArrayList<>();
        List<Step.Agent> agents = new ArrayList<>();
        for (String text : run.mounts()) {
            try {
                MountOptions options = new MountOptions(text, value -> expand(value, entry.lines()));
                if (options.kind().equals("ssh")) {
                    agents.add(options.agent(Path.of("/", image.text("WorkingDir")), agents.size()));
                } else if (options.kind().equals("secret")) {
                    secrets.add(options.secret(Path.of("/", image.text("WorkingDir"))));
                } else {
                    mounts.add(mount(options, entry.lines()));
                }
            } catch (IllegalArgumentException e) {
                throw new BuildException(String.valueOf(e.getMessage()), entry.lines());
            }
        }
        files = new Step.Run(
                files,
                image.platform(),
                List.copyOf(words),
                environment.entrySet().stream()
                        .map(each -> each.getKey() + "=" + each.getValue())
                        .toList(),
                image.text("User"),
                image.text("WorkingDir").isEmpty() ? "/" : image.text("WorkingDir"),
                run.network(),
                planner.option("BUILDKIT_SANDBOX_HOSTNAME").orElse("buildkitsandbox"),
                script,
                List.copyOf(mounts),
                List.copyOf(secrets),
                List.copyOf(agents),
                next(title, entry.lines()));
        StringBuilder shown = new StringBuilder("RUN ");
        if (!arguments.isEmpty()) {
            shown.append('|').append(arguments.size()).append(' ');
            arguments.forEach((name, value) -> shown.append(name)
                    .append('=')
                    .append(variables.getOrDefault(name, value == null ? "" : value))
                    .append(' '));
        }
        history.add(new Happening(
                shown.append(String.join(" ", words)).append(" # buildkit").toString(), files));
    }

    private Step.Mount mount(MountOptions options, Lines lines) throws InterruptedException {
        String target = Path.of("/", image.text("WorkingDir"))
                .resolve(options.text("target"))
                .normalize()
                .toString();
        String from = options.text("from");
        Step.Mount.Kind kind = switch (options.kind()) {
            case "bind" -> Step.Mount.Kind.BIND;
            case "cache" -> Step.Mount.Kind.CACHE;
            case "tmpfs" -> Step.Mount.Kind.TMPFS;
            default -> throw new IllegalArgumentException("unsupported mount type \"" + options.kind() + "\"");
        };
        return new Step.Mount(
                kind,
                target,
                options.text("source"),
                from.isEmpty() ? null : planner.from(from, stage, lines),
                options.isReadOnly(),
                planner.option("BUILDKIT_CACHE_MOUNT_NS")
                                .map(space -> space + "/")
                                .orElse("")
                        + (options.text("id").isEmpty() ? target : options.text("id")),
                options.sharing(),
                options.access(0755),
                options.sizeBytes());
    }

    private void copy(Command.Copy copy, Stage.Entry entry) throws InterruptedException {
        Lines lines = entry.lines();
        Step from = copy.from().isEmpty() ? null : planner.from(copy.from(), stage, lines);
        List<String> asked =
                copy.sources().stream().map(source -> expand(source, lines)).toList();
        List<String> sources = new ArrayList<>();
        List<Step.Fetched> fetched = new ArrayList<>();
        String checksum = expand(copy.checksum(), lines);
        for (String source : asked) {
            Optional<Remote> remote = copy.add() ? Remote.of(source) : Optional.empty();
            if (remote.isPresent()) {
                fetched.add(
                        new Step.Fetched(remote.get(), checksum, copy.keepsGit(), Boolean.TRUE.equals(copy.unpack())));
            } else {
                sources.add(source);
                if (from == null) {
                    planner.check().copied(copy, source, lines);
                }
            }
        }
        if (!checksum.isEmpty() && fetched.size() != 1) {
            throw new BuildException("checksum requires exactly one remote source", lines);
        }
        String target = expand(copy.target(), lines);
        String owner = expand(copy.owner(), lines);
        String mode = expand(copy.mode(), lines);
        List<Step.Inline> inlines = new ArrayList<>();
        for (Heredoc heredoc : copy.heredocs()) {
            inlines.add(
                    new Step.Inline(heredoc.name(), heredoc.expand() ? document(heredoc, lines) : heredoc.content()));
        }
        StringBuilder shown = new StringBuilder(copy.add() ? "ADD" : "COPY");
        shown.append(owner.isEmpty() ? "" : " --chown=" + owner);
        shown.append(mode.isEmpty() ? "" : " --chmod=" + mode);
        asked.forEach(source -> shown.append(' ').append(Remote.withoutLogins(source)));
        inlines.forEach(inline -> shown.append(" <<").append(inline.name()));
        shown.append(' ').append(target);
        Path folder = Path.of("/", image.text("WorkingDir"));
        String whole = folder.resolve(target).normalize().toString();
        boolean asFolder = target.endsWith("/") || target.endsWith("/.") || target.equals(".") || target.isEmpty();
        files = new Step.Copy(
                files,
                from,
                List.copyOf(sources),
                List.copyOf(inlines),
                List.copyOf(fetched),
                asFolder && !whole.equals("/") ? whole + "/" : whole,
                owner,
                mode,
                copy.excludes().stream().map(each -> expand(each, lines)).toList(),
                copy.parents(),
                copy.add() && (copy.unpack() == null || copy.unpack()),
                next(entry.text(), lines));
        history.add(new Happening(shown.append(" # buildkit").toString(), files));
    }

    private String document(Heredoc heredoc, Lines lines) {
        try {
            // Whatever the Dockerfile says of its own lines.
            return Expansion.document(heredoc.content(), '\\', name -> variable(name, lines));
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
