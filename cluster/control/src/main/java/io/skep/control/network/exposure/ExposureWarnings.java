package io.skep.control.network.exposure;

import io.skep.common.text.ControlCharacters;
import io.skep.control.network.exposure.Entrance.Owner;
import io.skep.control.network.proxy.RouteTable;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Service;
import java.util.ArrayList;
import java.util.List;

/** Warns of the ways around a service's restrictions. */
public final class ExposureWarnings {
    private ExposureWarnings() {}

    /** Takes the keys of the labels that are meant to restrict the service, but have no effect. */
    public static List<String> of(ClusterState state, Service service, List<String> ineffective) {
        if (!service.getSpec().hasProxy()) {
            return List.of();
        }
        Exposure exposure = new Exposure(state, RouteTable.settings(state), List.of(service), List.of());
        List<String> warnings = new ArrayList<>();
        for (Entrance guarded : exposure.entrancesOf(Owner.service(DisplayFormat.serviceName(service)))) {
            if (guarded.isRoute() && !ineffective.isEmpty()) {
                warnings.add(
                        guarded.address() + " is open to " + guarded.audience().text() + ", despite the label "
                                + ControlCharacters.escape(ineffective.getFirst()));
            }
            exposure.bypasses(guarded).stream()
                    .filter(other -> isUnexpected(guarded, other))
                    .findFirst()
                    .ifPresent(other -> warnings.add(text(guarded, other)));
        }
        return ExposureDiff.bounded(warnings.stream());
    }

    /** A second name for the whole app is deliberate, and so is a port beside a LAN name. */
    private static boolean isUnexpected(Entrance guarded, Entrance other) {
        return other.isRoute()
                ? guarded.isRoute()
                        && !(guarded.route().getPath() + other.route().getPath()).isEmpty()
                        && (!guarded.audience().lan().includes(other.audience().lan())
                                || guarded.route().getOptions().getLogin().getExemptLan()
                                || guarded.route()
                                        .getHost()
                                        .equals(other.route().getHost()))
                : guarded.route().getOptions().hasLogin();
    }

    private static String text(Entrance guarded, Entrance other) {
        String open = other.address() + " is open to " + other.audience().text();
        if (!other.isRoute()) {
            return open + ", without the login of " + guarded.address()
                    + "; remove the port if it serves the same pages";
        }
        return open + ", and serves the pages of " + guarded.address() + ", which is restricted to "
                + guarded.audience().text() + "; restrict both in the same way"
                + (other.route().getOptions().getStripPath() ? ", or remove the option strip-path" : "");
    }
}
