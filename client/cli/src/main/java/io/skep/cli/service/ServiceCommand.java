package io.skep.cli.service;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.WideningOption;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.SpecEdits;
import io.skep.compose.deploy.StackListing;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep service}: lists and changes single services. */
@Command(
        name = "service",
        description = "List, scale, change and remove single services.",
        synopsisSubcommandLabel = "COMMAND",
        footer = "skep service ls",
        mixinStandardHelpOptions = true)
public final class ServiceCommand implements Runnable {
    @Spec
    private CommandSpec spec = CommandSpec.create();

    private ServiceCommand() {}

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new ServiceCommand())
                .addSubcommand(new ListServices(terminal))
                .addSubcommand(new ListTasks(terminal))
                .addSubcommand(new Scale(terminal))
                .addSubcommand(new ServiceUpdateCommand(terminal))
                .addSubcommand(new RollBack(terminal))
                .addSubcommand(new Remove(terminal))
                .addSubcommand(new Names(terminal));
    }

    @Override
    public void run() {
        spec.commandLine().usage(spec.commandLine().getOut());
    }

    private static String image(JsonView taskSpec) {
        return taskSpec.text("ContainerSpec", "Image").split("@", 2)[0];
    }

    private static String tasks(ApiClient api, JsonView service) throws IOException {
        String idle = TaskProgress.idleState(service);
        if (!idle.isEmpty()) {
            return idle;
        }
        long running = service.number("ServiceStatus", "RunningTasks");
        long desired = service.number("ServiceStatus", "DesiredTasks");
        if (service.has("JobStatus")) {
            return service.number("ServiceStatus", "CompletedTasks") + " completed, " + running + " running";
        }
        boolean completed = running == 0
                && desired > 0
                && TaskProgress.current(TaskProgress.tasks(api, "service", service.text("ID"))).stream()
                                .filter(task -> TaskProgress.state(task).equals("complete"))
                                .count()
                        == desired;
        return completed ? "completed" : running + "/" + desired;
    }

    @Command(
            name = "ls",
            description = "List the services of all stacks.",
            footer = "skep service ls",
            mixinStandardHelpOptions = true)
    static final class ListServices extends ApiCommand {
        @Mixin
        private FormatOption format = new FormatOption();

        ListServices(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            List<JsonView> services = api.list("/services?status=true").stream()
                    .sorted(Comparator.comparing(service -> service.text("Spec", "Name")))
                    .toList();
            Map<String, String> tasks = new HashMap<>();
            for (JsonView service : services) {
                tasks.put(service.text("ID"), tasks(api, service));
            }
            print(
                    format,
                    services,
                    List.of("NAME", "MODE", "TASKS", "IMAGE", "PORTS"),
                    service -> List.of(
                            service.text("Spec", "Name"),
                            String.join("", service.fields("Spec", "Mode").keySet())
                                    .replace("Job", "-job")
                                    .toLowerCase(Locale.ROOT),
                            tasks.getOrDefault(service.text("ID"), ""),
                            image(service.at("Spec", "TaskTemplate")),
                            String.join(", ", StackListing.ports(service))));
        }
    }

    @Command(
            name = "ps",
            description = "List a service's tasks, the newest first.",
            footer = "skep service ps shop_web",
            mixinStandardHelpOptions = true)
    static final class ListTasks extends ApiCommand {
        @Mixin
        private FormatOption format = new FormatOption();

        @Mixin
        private ProjectOptions project = new ProjectOptions();

        @Parameters(paramLabel = "SERVICE", description = "Service name")
        private String name = "";

        ListTasks(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            ServiceResolver resolver = project.resolver(terminal, api);
            ServiceTarget target = resolver.resolve(name);
            Map<String, String> nodes = new HashMap<>();
            api.list("/nodes").forEach(node -> nodes.put(node.text("ID"), node.text("Description", "Hostname")));
            print(
                    format,
                    resolver.tasks(target),
                    List.of("NAME", "ID", "IMAGE", "NODE", "DESIRED", "STATE", "ERROR"),
                    task -> {
                        String node = nodes.getOrDefault(task.text("NodeID"), task.text("NodeID"));
                        return List.of(
                                target.name() + "."
                                        + (task.number("Slot") == 0 ? node : Long.toString(task.number("Slot"))),
                                task.text("ID"),
                                image(task.at("Spec")),
                                node,
                                task.text("DesiredState"),
                                TaskProgress.state(task),
                                task.text("Status", "Err"));
                    });
        }
    }

    @Command(
            name = "scale",
            description = "Set the number of replicas, until the next deployment.",
            footer = "skep service scale shop_web=3",
            mixinStandardHelpOptions = true)
    static final class Scale extends ServiceChangeCommand {
        @Parameters(arity = "1..*", paramLabel = "SERVICE=REPLICAS", description = "Service name and number")
        private List<String> names = new ArrayList<>();

        Scale(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException, InterruptedException {
            List<String> errors = new ArrayList<>();
            for (String argument : names) {
                try {
                    scale(api, argument);
                } catch (IOException e) {
                    errors.add(String.valueOf(e.getMessage()));
                }
            }
            if (!errors.isEmpty()) {
                throw new IOException(String.join("; ", errors));
            }
        }

        private void scale(ApiClient api, String argument) throws IOException, InterruptedException {
            if (!argument.matches("[^=]+=[0-9]{1,9}")) {
                throw new IOException("invalid argument \"" + argument + "\": expected SERVICE=REPLICAS");
            }
            String[] parts = argument.split("=", 2);
            ServiceTarget target = resolve(api, parts[0]);
            boolean job = target.service().has("Spec", "Mode", "ReplicatedJob");
            if (!job && !target.service().has("Spec", "Mode", "Replicated")) {
                throw new IOException("service " + target.name()
                        + " is global, and cannot be scaled; to stop it, run: skep stop " + target.name());
            }
            submit(
                    api,
                    target,
                    "",
                    service -> SpecEdits.with(
                            service.fields("Spec"),
                            Long.parseLong(parts[1]),
                            "Mode",
                            job ? "ReplicatedJob" : "Replicated",
                            job ? "TotalCompletions" : "Replicas"));
        }
    }

    @Command(
            name = "rollback",
            description = {"Undo the last change to a service.", "To undo a deployment, use skep stack rollback."},
            footer = "skep service rollback shop_web",
            mixinStandardHelpOptions = true)
    static final class RollBack extends ServiceChangeCommand {
        @Parameters(paramLabel = "SERVICE", description = "Service name")
        private String name = "";

        @Mixin
        private WideningOption unusedYes = new WideningOption();

        RollBack(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException, InterruptedException {
            submit(api, resolve(api, name), "", null);
        }
    }

    @Command(
            name = "names",
            description = "Print the names of services, for shell completion.",
            hidden = true,
            footer = "skep service names",
            mixinStandardHelpOptions = true)
    static final class Names extends ApiCommand {
        @Mixin
        private ProjectOptions project = new ProjectOptions();

        Names(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            ServiceResolver resolver = project.resolver(terminal, api);
            for (ServiceTarget service : resolver.services()) {
                if (service.stack().equals(resolver.stack())) {
                    print(service.shortName());
                }
                print(service.name());
            }
        }
    }

    @Command(
            name = "rm",
            description = "Remove services. Their named volumes stay.",
            footer = "skep service rm shop_web",
            mixinStandardHelpOptions = true)
    static final class Remove extends ApiCommand {
        @Parameters(arity = "1..*", paramLabel = "SERVICE", description = "Full service name, or ID")
        private List<String> names = new ArrayList<>();

        @Mixin
        private WideningOption unusedYes = new WideningOption();

        Remove(CommandContext terminal) {
            super(terminal);
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            for (String name : names) {
                api.delete(ApiObjects.path("service", name));
                print("Removed service " + name + ".");
            }
        }
    }
}
