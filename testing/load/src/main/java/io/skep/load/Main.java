package io.skep.load;

import io.avaje.json.mapper.JsonMapper;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.JoinToken;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The entry point of {@code load}. Exit codes: 0 for success, 1 for failure, 2 for a usage error. */
@Command(
        name = "load",
        description = "Joins simulated agents to a Skep or Docker swarm, deploys services to them, and reports the"
                + " load on the managers. `load table FILE...` prints earlier results side by side.",
        mixinStandardHelpOptions = true,
        sortOptions = false)
public final class Main implements Callable<Integer> {
    private static final JsonMapper JSON = JsonMapper.builder().build();

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--manager",
            required = true,
            paramLabel = "HOST:PORT",
            description = "Manager address to join; repeat to spread the agents round-robin.")
    private List<String> managers = List.of();

    @Option(names = "--token", required = true, description = "Worker join token.")
    private String token = "";

    @Option(
            names = "--api",
            required = true,
            paramLabel = "ADDRESS",
            description = "Docker API of a manager: unix:///PATH or tcp://HOST:PORT.")
    private String api = "";

    @Option(
            names = "--api-certificates",
            paramLabel = "DIRECTORY",
            description = "Directory with ca.pem, cert.pem and key.pem for a TLS API.")
    private @Nullable Path apiCertificates;

    @Option(names = "--agents", required = true, paramLabel = "N", description = "Number of agents.")
    private int agents;

    @Option(
            names = "--agents-first",
            defaultValue = "0",
            paramLabel = "N",
            description = "Number of agents that join first and are measured separately, while the manager's JIT"
                    + " compiler warms up (default: ${DEFAULT-VALUE}).")
    private int agentsFirst;

    @Option(names = "--tasks", required = true, paramLabel = "R", description = "Total number of tasks.")
    private int tasks;

    @Option(
            names = "--services",
            paramLabel = "S",
            defaultValue = "10",
            description = "Number of services to spread the tasks over (default: ${DEFAULT-VALUE}).")
    private int services;

    @Option(
            names = "--steps",
            split = ",",
            defaultValue = "create,scale,update,remove",
            description = "Steps to run, in order, after all agents have joined (default: ${DEFAULT-VALUE}).")
    private List<String> steps = List.of();

    @Option(
            names = "--join-parallel",
            paramLabel = "N",
            defaultValue = "20",
            description = "Number of agents that join concurrently (default: ${DEFAULT-VALUE}).")
    private int joinParallel;

    @Option(
            names = "--prepare-millis",
            paramLabel = "MS",
            defaultValue = "200",
            description = "Mean time to create a container (default: ${DEFAULT-VALUE}).")
    private int prepareMillis;

    @Option(
            names = "--start-millis",
            paramLabel = "MS",
            defaultValue = "300",
            description = "Mean time to start a container (default: ${DEFAULT-VALUE}).")
    private int startMillis;

    @Option(
            names = "--stop-millis",
            paramLabel = "MS",
            defaultValue = "100",
            description = "Mean time to stop a container (default: ${DEFAULT-VALUE}).")
    private int stopMillis;

    @Option(
            names = "--statuses-per-call",
            paramLabel = "N",
            defaultValue = "1",
            description = "Task statuses per call: 1 like Docker Engine, 100 like Skep's agent"
                    + " (default: ${DEFAULT-VALUE}).")
    private int statusesPerCall;

    @Option(
            names = "--idle-seconds",
            paramLabel = "S",
            defaultValue = "0",
            description = "Time to measure the idle managers, after the joins and again with all tasks running"
                    + " (default: ${DEFAULT-VALUE}).")
    private int idleSeconds;

    @Option(
            names = "--timeout-seconds",
            paramLabel = "S",
            defaultValue = "600",
            description = "Timeout for each step (default: ${DEFAULT-VALUE}).")
    private int timeoutSeconds;

    @Option(
            names = "--manager-pid",
            split = ",",
            paramLabel = "PID",
            description = "Process IDs of local managers whose CPU time and memory are measured.")
    private List<Long> managerPids = new ArrayList<>();

    @Option(
            names = "--manager-log",
            split = ",",
            paramLabel = "DIRECTORY",
            description = "Raft log directories whose growth is measured, such as DATA-ROOT/swarm/raft.")
    private List<Path> managerLogs = new ArrayList<>();

    @Option(
            names = "--seed",
            paramLabel = "N",
            defaultValue = "1",
            description = "Random seed for everything except keys (default: ${DEFAULT-VALUE}).")
    private long seed;

    @Option(names = "--label", defaultValue = "", description = "Label for this run in the report.")
    private String label = "";

    @Option(
            names = "--json",
            paramLabel = "FILE",
            description = "Appends the result to this file, as one line of JSON.")
    private @Nullable Path json;

    private Main() {}

    public static void main(String[] arguments) {
        System.exit(run(
                new PrintWriter(System.out, true, StandardCharsets.UTF_8),
                new PrintWriter(System.err, true, StandardCharsets.UTF_8),
                arguments));
    }

    static int run(PrintWriter out, PrintWriter err, String... arguments) {
        // Not a picocli subcommand, because the required options of a run would apply to it too.
        boolean table = arguments.length > 0 && arguments[0].equals("table");
        return new CommandLine(table ? new TableCommand() : new Main())
                .setOut(out)
                .setErr(err)
                .setUsageHelpAutoWidth(true)
                .setCaseInsensitiveEnumValuesAllowed(true)
                .setParameterExceptionHandler((failure, given) -> {
                    err.println("load: " + failure.getMessage() + "; see: load --help");
                    return CommandLine.ExitCode.USAGE;
                })
                .setExecutionExceptionHandler((failure, command, parsed) -> {
                    if (failure instanceof LoadException) {
                        err.println("load: " + failure.getMessage());
                    } else {
                        failure.printStackTrace(err);
                    }
                    return CommandLine.ExitCode.SOFTWARE;
                })
                .execute(table ? Arrays.copyOfRange(arguments, 1, arguments.length) : arguments);
    }

    @Override
    public Integer call() throws LoadException, InterruptedException {
        PrintWriter out = spec.commandLine().getOut();
        LoadRun.Plan plan = plan();
        ManagerProcesses processes = new ManagerProcesses(managerPids, managerLogs);
        Map<String, Object> result = new LinkedHashMap<>();
        result.put("label", label);
        result.putAll(new LoadRun(plan, processes, spec.commandLine().getErr()).run());
        if (json != null) {
            try {
                Files.writeString(
                        json, JSON.toJson(result) + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            } catch (IOException e) {
                throw new LoadException("failed to write the result to " + json + ": " + e.getMessage(), e);
            }
        }
        out.print(ResultTable.of(List.of(result)));
        out.flush();
        return CommandLine.ExitCode.OK;
    }

    private LoadRun.Plan plan() {
        atLeast("--agents", agents, 1);
        atLeast("--agents-first", agentsFirst, 0);
        atLeast("--tasks", tasks, 1);
        atLeast("--services", services, 1);
        atLeast("--join-parallel", joinParallel, 1);
        atLeast("--prepare-millis", prepareMillis, 0);
        atLeast("--start-millis", startMillis, 0);
        atLeast("--stop-millis", stopMillis, 0);
        atLeast("--statuses-per-call", statusesPerCall, 1);
        atLeast("--idle-seconds", idleSeconds, 0);
        atLeast("--timeout-seconds", timeoutSeconds, 1);
        if (agentsFirst >= agents) {
            throw wrong("invalid --agents-first " + agentsFirst + ": expected less than --agents (" + agents + ")");
        }
        if (services > tasks) {
            throw wrong("invalid --services " + services + ": expected at most --tasks (" + tasks + ")");
        }
        try {
            List<InetSocketAddress> addresses =
                    managers.stream().map(ManagerAddressParser::parse).toList();
            List<LoadRun.Step> wanted = new ArrayList<>();
            for (String step : steps) {
                wanted.add(step(step));
            }
            return new LoadRun.Plan(
                    addresses,
                    JoinToken.parse(token),
                    TimedApiClient.Target.parse(api, apiCertificates),
                    agents,
                    agentsFirst,
                    tasks,
                    services,
                    joinParallel,
                    List.copyOf(wanted),
                    idleSeconds,
                    timeoutSeconds,
                    new AgentSettings(prepareMillis, startMillis, stopMillis, statusesPerCall),
                    seed);
        } catch (CredentialException | IllegalArgumentException e) {
            throw wrong(String.valueOf(e.getMessage()));
        }
    }

    private static LoadRun.Step step(String name) {
        try {
            return LoadRun.Step.valueOf(name.strip().toUpperCase(Locale.ROOT));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "invalid step \"" + name + "\": expected create, scale, update or remove", e);
        }
    }

    private void atLeast(String option, int value, int least) {
        if (value < least) {
            throw wrong("invalid " + option + " " + value + ": expected at least " + least);
        }
    }

    private ParameterException wrong(String message) {
        return new ParameterException(spec.commandLine(), message);
    }

    /** Prints results of earlier runs side by side. */
    @Command(
            name = "load table",
            description = "Prints results written by --json as one Markdown table.",
            mixinStandardHelpOptions = true)
    static final class TableCommand implements Callable<Integer> {
        @Spec
        private CommandSpec spec = CommandSpec.create();

        @Parameters(arity = "1..*", paramLabel = "FILE", description = "Files with one JSON result per line.")
        private List<Path> files = List.of();

        @Override
        public Integer call() throws LoadException {
            List<Map<String, Object>> results = new ArrayList<>();
            for (Path file : files) {
                try {
                    for (String line : Files.readAllLines(file)) {
                        if (!line.isBlank()) {
                            results.add(JSON.fromJsonObject(line));
                        }
                    }
                } catch (IOException e) {
                    throw new LoadException("failed to read results from " + file + ": " + e.getMessage(), e);
                }
            }
            spec.commandLine().getOut().print(ResultTable.of(results));
            spec.commandLine().getOut().flush();
            return CommandLine.ExitCode.OK;
        }
    }
}
