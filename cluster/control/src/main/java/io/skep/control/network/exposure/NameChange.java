package io.skep.control.network.exposure;

import io.skep.apitypes.proxy.NamePreview;
import io.skep.common.label.SkepLabel;
import io.skep.control.model.BoundPorts;
import io.skep.control.network.proxy.NameEditor;
import io.skep.control.network.proxy.ProxyLabels;
import io.skep.control.network.proxy.ProxyRules;
import io.skep.wire.PortConfig;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.function.Predicate;

/**
 * A service's spec after a change of one name, without the published ports that would bypass its logins.
 *
 * @param closedPorts the target ports that have left its endpoint; those on one address have left their label
 */
public record NameChange(ServiceSpec spec, List<Integer> closedPorts) {
    /** See {@link NameEditor#apply}. The update validates the settings. */
    public static NameChange of(ServiceSpec before, NamePreview.Query change) {
        ServiceSpec named = NameEditor.apply(before, change);
        List<Integer> guarded = ProxyRules.of(ProxyLabels.parseIfValid(named)).stream()
                .filter(rule -> rule.getOptions().hasLogin())
                .map(rule -> rule.getPort() != 0
                        ? rule.getPort()
                        : Integer.parseInt(named.getAnnotations().getLabelsOrThrow(SkepLabel.PROXY_PORT.key())))
                .toList();
        Predicate<PortConfig> bypasses =
                port -> port.getProtocol() == PortConfig.Protocol.TCP && guarded.contains(port.getTargetPort());
        List<PortConfig> published = named.getEndpoint().getPortsList();
        List<Integer> closed = published.stream()
                .filter(bypasses)
                .map(PortConfig::getTargetPort)
                .distinct()
                .toList();
        ServiceSpec.Builder spec = named.toBuilder();
        if (!closed.isEmpty()) {
            spec.getEndpointBuilder()
                    .clearPorts()
                    .addAllPorts(published.stream().filter(bypasses.negate()).toList());
        }
        RestrictedSpecs.setBoundPorts(
                spec,
                BoundPorts.of(named.getTask()).stream()
                        .filter(port -> !bypasses.test(BoundPorts.portConfig(port)))
                        .toList());
        return new NameChange(spec.build(), closed);
    }
}
