package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.Diagnostics;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** What can be known of a project without converting it, and so before its secrets and mounted files exist. */
public final class ProjectOutline {
    private final StackScope scope;
    private final ComposeDependencies dependencies;

    public ProjectOutline(ComposeProject project, Diagnostics diagnostics) {
        this.scope = new StackScope(project, DeployedStack.NONE, diagnostics);
        this.dependencies = new ComposeDependencies(scope);
    }

    /** Returns the keys of these services, or of all if there are none, each after its dependencies. */
    public List<String> select(Collection<String> keys, boolean withDependencies) {
        List<String> order = dependencies.order();
        Set<String> selected = new HashSet<>(keys.isEmpty() ? order : keys);
        for (String key : order.reversed()) {
            if (withDependencies && selected.contains(key)) {
                selected.addAll(dependencies.needed(key).keySet());
            }
        }
        return order.stream().filter(selected::contains).toList();
    }

    /** Returns the name in the cluster of a network, volume, secret or config. */
    public String name(String section, String key) {
        return scope.name(section, key);
    }

    /** Returns the keys of the objects of a section that a service uses, and reports those that are not declared. */
    public Set<String> used(String section, ComposeNode service) {
        Map<String, ComposeNode> references = service.get(section).members();
        Stream.of(service, service.get("build"))
                .flatMap(user -> user.get(section).items().stream())
                .filter(item ->
                        !section.equals("volumes") || item.get("type").text().equals("volume"))
                .map(item -> item.get("source"))
                .filter(ComposeNode::isSet)
                .forEach(source -> references.put(source.text(), source));
        boolean networks = section.equals("networks");
        references.forEach((key, reference) -> {
            if (!networks || !key.equals("default")) {
                scope.declared(section, key, reference);
            }
        });
        return networks && references.isEmpty() && !service.get("network_mode").isSet()
                ? Set.of("default")
                : references.keySet();
    }

    /** Returns those of the services that have a build, without their specs. */
    public List<StackModel.Service> builds(List<String> keys) {
        List<StackModel.Service> services = new ArrayList<>();
        for (String key : keys) {
            ComposeNode service = scope.project().root().get("services").get(key);
            if (service.get("build").isPresent()) {
                services.add(new StackModel.Service(
                        scope.serviceName(key), service, Map.of(), new BuildConverter(scope).convert(key, service)));
            }
        }
        return services;
    }
}
