package io.skep.compose.spec;

import io.skep.common.EngineException;
import io.skep.common.container.Capabilities;
import io.skep.common.image.ReferenceGrammar;
import io.skep.common.label.SkepLabel;
import io.skep.common.template.Template;
import io.skep.common.template.TemplateContext;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.spec.StackModel.DataKind;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Converts services to service specs. Lists have Docker's order, because another order would replace the tasks. */
final class ServiceConverter {
    private static final Pattern RESTART =
            Pattern.compile("(no|false|always|unless-stopped|on-failure)(?:(?<=failure):([0-9]{1,9}))?");
    private static final Pattern PULL_POLICY =
            Pattern.compile("|always|never|missing|if_not_present|build|daily|weekly|refresh|every_[0-9wdhms]+");
    private static final TemplateContext EXAMPLE_TASK =
            new TemplateContext("id", "name", Map.of(), "id", "name", "x86_64", "linux", "id", "name", "1");
    private static final int TEMPLATE_WORK_MAX = 1_000_000;

    private final StackScope scope;
    private final ComposeDependencies dependencies;
    private final NetworkConverter networks;
    private final DataConverter data;
    private final MountConverter mounts;
    private final ResourceConverter resources;
    private final PortConverter ports;
    private final JobTriggers triggers;
    private final Template.Budget templateBudget = new Template.Budget(TEMPLATE_WORK_MAX);

    ServiceConverter(
            StackScope scope,
            ComposeDependencies dependencies,
            NetworkConverter networks,
            DataConverter data,
            MountConverter mounts) {
        this.scope = scope;
        this.dependencies = dependencies;
        this.networks = networks;
        this.data = data;
        this.mounts = mounts;
        this.resources = new ResourceConverter(scope);
        this.ports = new PortConverter(scope);
        this.triggers = new JobTriggers(scope);
    }

    StackModel.Service convert(String key) {
        ComposeNode service = scope.project().root().get("services").get(key);
        ComposeNode deploy = service.get("deploy");
        checkImage(service);
        HostOptionConverter host = new HostOptionConverter(scope, service);
        Map<String, String> labels = scope.labels(deploy.get("labels"));
        triggers.labels(key, service).forEach(labels::putIfAbsent);
        MountConverter.Mounts mounted = mounts.convert(key, service);
        PortConverter.Ports published = ports.convert(key, service);
        Map<String, String> networkLabels = networks.labels(key, service);
        Stream.of(host.labels(), published.labels(), networkLabels).forEach(each -> each.forEach(labels::putIfAbsent));
        // The name of a service with a fixed address has to resolve to that address, not to a virtual IP.
        boolean direct = networkLabels.containsKey(SkepLabel.ADDRESSES.key()) && !published.hasIngress();
        if (!dependencies.label(key).isEmpty()) {
            labels.putIfAbsent(SkepLabel.DEPENDS_ON.key(), dependencies.label(key));
        }
        boolean impliedJob = !deploy.get("mode").isSet()
                && (dependencies.isOneShot(key)
                        || ComposeProject.isJob(service)
                        || labels.containsKey(SkepLabel.SCHEDULE.key()));
        String mode = impliedJob ? "replicated-job" : deploy.get("mode").text();
        boolean job = mode.endsWith("-job");
        if (job && deploy.get("update_config").isPresent()) {
            scope.remark(
                    deploy.get("update_config"),
                    "has no effect: the service is a job, which runs again when it changes");
        }
        ComposeNode logging = service.get("logging");
        SpecFields task = new SpecFields()
                .object("ContainerSpec", container(service, host.privileges(), mounted))
                .object("Resources", resources.convert(service))
                .object("Placement", placement(service))
                .put("Networks", networks.attachments(key, service))
                .objectIf(
                        logging.isPresent(),
                        "LogDriver",
                        new SpecFields()
                                .copy("Name", logging.get("driver"))
                                .put("Options", logging.get("options").pairs()));
        restartPolicy(task, service, impliedJob);
        SpecFields spec = new SpecFields()
                .put("Name", scope.serviceName(key))
                .put("Labels", labels)
                .object("TaskTemplate", task)
                .object("Mode", mode(mode, resources.either(deploy.get("replicas"), service.get("scale"))))
                .objectIf(
                        !job && deploy.get("update_config").isPresent(),
                        "UpdateConfig",
                        update(deploy.get("update_config")))
                .objectIf(
                        deploy.get("rollback_config").isPresent(),
                        "RollbackConfig",
                        update(deploy.get("rollback_config")))
                .object(
                        "EndpointSpec",
                        new SpecFields()
                                .put("Mode", direct ? "dnsrr" : "")
                                .copy("Mode", deploy.get("endpoint_mode"))
                                .put("Ports", published.specs()));
        return new StackModel.Service(
                scope.serviceName(key),
                service,
                spec.toMap(),
                service.get("build").isPresent() ? new BuildConverter(scope).convert(key, service) : null);
    }

    private void checkImage(ComposeNode service) {
        ComposeNode image = service.get("image");
        if (!image.isSet()
                && !service.get("build").isPresent()
                && !service.get("provider").isPresent()) {
            scope.diagnostics().error(image, "a service needs image or build");
        } else if (image.isSet() && !ReferenceGrammar.isValid(image.text())) {
            scope.diagnostics()
                    .error(
                            image,
                            "invalid value \"" + image.text()
                                    + "\": expected [REGISTRY/]NAME[:TAG][@DIGEST], with the name in lower case");
        }
        ComposeNode policy = service.get("pull_policy");
        if (!PULL_POLICY.matcher(policy.text()).matches()) {
            scope.diagnostics()
                    .error(policy, "invalid value \"" + policy.text() + "\": expected always, missing, never or build");
        } else if (policy.text().matches("daily|weekly|refresh|every_.*")) {
            scope.remark(
                    policy, "only skep compose waits for this period; skep stack deploy resolves the tag each time");
        }
    }

    private SpecFields container(ComposeNode service, SpecFields privileges, MountConverter.Mounts mounted) {
        List<Map<String, Object>> configs = new ArrayList<>(mounted.configs());
        ComposeNode credentials = service.get("credential_spec");
        SpecFields credentialSpec =
                new SpecFields().copy("File", credentials.get("file")).copy("Registry", credentials.get("registry"));
        if (credentials.get("config").isSet()) {
            String name = data.use(DataKind.CONFIG, credentials.get("config"));
            credentialSpec.put("Config", name);
            configs.add(Map.of("Runtime", Map.of(), "ConfigName", name));
        }
        service.get("labels").members().forEach((name, label) -> {
            if (name.startsWith(SkepLabel.PREFIX) && !name.equals(SkepLabel.NAME.key())) {
                scope.diagnostics().note(label, "has no effect on a container; move it to deploy.labels");
            }
        });
        ComposeNode entrypoint = service.get("entrypoint");
        SpecFields container = new SpecFields()
                .copy("Image", service.get("image"))
                .put("Labels", scope.labels(service.get("labels")))
                // An empty list would keep the image's entrypoint.
                .put("Command", entrypoint.isPresent() && !entrypoint.isSet() ? List.of("") : entrypoint.texts())
                .copy("Args", service.get("command"))
                .copy("Hostname", service.get("hostname"))
                .put("Env", environment(service.get("environment")))
                .copy("Dir", service.get("working_dir"))
                .copy("User", service.get("user"))
                .object("Privileges", privileges.objectUnlessEmpty("CredentialSpec", credentialSpec))
                .copy("Init", service.get("init"))
                .copy("StopSignal", service.get("stop_signal"))
                .copy("TTY", service.get("tty"))
                .copy("OpenStdin", service.get("stdin_open"))
                .copy("ReadOnly", service.get("read_only"))
                .put("Mounts", mounted.mounts())
                .number("StopGracePeriod", service.get("stop_grace_period"))
                .objectIf(
                        service.get("healthcheck").isPresent(), "Healthcheck", healthcheck(service.get("healthcheck")))
                .put(
                        "Hosts",
                        service.get("extra_hosts").texts().stream()
                                .map(host -> host.split("=", 2))
                                .map(host -> host[1] + " " + host[0])
                                .toList())
                .objectUnlessEmpty(
                        "DNSConfig",
                        new SpecFields()
                                .put(
                                        "Nameservers",
                                        service.get("dns").texts().stream()
                                                .filter(server -> !server.isEmpty())
                                                .toList())
                                .copy("Search", service.get("dns_search"))
                                .copy("Options", service.get("dns_opt")))
                .put("Secrets", data.references(DataKind.SECRET, service, List.of()))
                .put("Configs", data.references(DataKind.CONFIG, service, configs))
                .copy("Isolation", service.get("isolation"))
                .put("Sysctls", service.get("sysctls").pairs())
                .put("Ulimits", ulimits(service.get("ulimits")))
                .number("OomScoreAdj", service.get("oom_score_adj"));
        Set<String> added = capabilities(service.get("cap_add"));
        Set<String> dropped = capabilities(service.get("cap_drop"));
        dropped.removeAll(added);
        return container.put("CapabilityAdd", List.copyOf(added)).put("CapabilityDrop", List.copyOf(dropped));
    }

    private List<String> environment(ComposeNode given) {
        List<String> variables = new ArrayList<>();
        given.members()
                .forEach((name, value) ->
                        variables.add(value.isPresent() ? name + "=" + literalUnlessTemplate(value) : name));
        variables.sort(null);
        return variables;
    }

    /** Nodes expand templates such as {@code {{.Task.Slot}}}. Other double braces are meant for the application. */
    private String literalUnlessTemplate(ComposeNode value) {
        try {
            var _ = EXAMPLE_TASK.expand("env", value.text(), Map.of(), templateBudget);
            return value.text();
        } catch (EngineException e) {
            return e.kind() == EngineException.Kind.INVALID ? value.text().replace("{{", "{{\"{{\"}}") : value.text();
        }
    }

    private SpecFields healthcheck(ComposeNode check) {
        if (check.get("disable").flag()) {
            return new SpecFields().put("Test", List.of("NONE"));
        }
        ComposeNode test = check.get("test");
        if (test.isSet()
                && !Set.of("CMD", "CMD-SHELL", "NONE").contains(test.texts().getFirst())) {
            scope.diagnostics().error(test, "the list must start with CMD, CMD-SHELL or NONE");
        }
        return new SpecFields()
                .copy("Test", test)
                .number("Interval", check.get("interval"))
                .number("Timeout", check.get("timeout"))
                .number("StartPeriod", check.get("start_period"))
                .number("StartInterval", check.get("start_interval"))
                .number("Retries", check.get("retries"));
    }

    private List<Map<String, Object>> ulimits(ComposeNode given) {
        List<Map<String, Object>> limits = new ArrayList<>();
        new TreeMap<>(given.members()).forEach((name, limit) -> {
            if (scope.require(limit.get("soft")) && scope.require(limit.get("hard"))) {
                limits.add(Map.of(
                        "Name",
                        name,
                        "Soft",
                        limit.get("soft").number(),
                        "Hard",
                        limit.get("hard").number()));
            }
        });
        return limits;
    }

    private static Set<String> capabilities(ComposeNode given) {
        Set<String> names = new TreeSet<>();
        given.texts().forEach(name -> names.add(Capabilities.canonical(name.strip())));
        return names.contains(Capabilities.ALL) ? new TreeSet<>(Set.of("ALL")) : names;
    }

    private SpecFields placement(ComposeNode service) {
        ComposeNode given = service.get("deploy").get("placement");
        SpecFields placement = new SpecFields()
                .copy("Constraints", given.get("constraints"))
                .put(
                        "Preferences",
                        given.get("preferences").items().stream()
                                .map(item -> Map.of(
                                        "Spread",
                                        Map.of(
                                                "SpreadDescriptor",
                                                item.get("spread").text())))
                                .toList())
                .number("MaxReplicas", given.get("max_replicas_per_node"));
        if (service.get("platform").isSet()) {
            placement.put(
                    "Platforms",
                    List.of(ImagePlatforms.of(service.get("platform").text())));
        }
        return placement;
    }

    private void restartPolicy(SpecFields task, ComposeNode service, boolean impliedJob) {
        ComposeNode policy = service.get("deploy").get("restart_policy");
        ComposeNode restart = service.get("restart");
        Matcher parts = RESTART.matcher(restart.isSet() ? restart.text() : "no");
        if (!parts.matches()) {
            scope.diagnostics()
                    .error(
                            restart,
                            "invalid value \"" + restart.text()
                                    + "\": expected no, always, unless-stopped or on-failure[:ATTEMPTS]");
        } else if (policy.isPresent()) {
            task.object(
                    "RestartPolicy",
                    new SpecFields()
                            .put("Condition", condition(policy.get("condition").text()))
                            .number("Delay", policy.get("delay"))
                            .number("MaxAttempts", policy.get("max_attempts"))
                            .number("Window", policy.get("window")));
        } else if (restart.isSet() || impliedJob) {
            task.object(
                    "RestartPolicy",
                    new SpecFields()
                            .put("Condition", condition(parts.group(1)))
                            .put("MaxAttempts", parts.group(2) == null ? 0 : Long.parseLong(parts.group(2))));
        }
    }

    private static String condition(String word) {
        return switch (word) {
            case "no", "false" -> "none";
            case "always", "unless-stopped" -> "any";
            default -> word;
        };
    }

    private SpecFields mode(String mode, ComposeNode replicas) {
        if (replicas.number() < 0 || (mode.startsWith("global") && replicas.isPresent())) {
            scope.diagnostics().error(replicas, "expected 0 or more, and a mode that is not global");
        }
        SpecFields spec = new SpecFields();
        return switch (mode) {
            case "global" -> spec.object("Global", new SpecFields());
            case "global-job" -> spec.object("GlobalJob", new SpecFields());
            case "replicated-job" ->
                spec.object(
                        "ReplicatedJob",
                        new SpecFields().number("MaxConcurrent", replicas).number("TotalCompletions", replicas));
            default -> spec.object("Replicated", new SpecFields().number("Replicas", replicas));
        };
    }

    private static SpecFields update(ComposeNode config) {
        return new SpecFields()
                .put("Parallelism", 1)
                .number("Parallelism", config.get("parallelism"))
                .number("Delay", config.get("delay"))
                .copy("FailureAction", config.get("failure_action"))
                .number("Monitor", config.get("monitor"))
                .copy("MaxFailureRatio", config.get("max_failure_ratio"))
                .copy("Order", config.get("order"));
    }
}
