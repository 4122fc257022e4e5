package io.skep.proxy;

import io.skep.common.network.ProxySyntax;
import io.skep.wire.BackendFailure;
import io.skep.wire.BackendFailure.Kind;
import io.skep.wire.BackendFailure.Source;
import io.skep.wire.DeclaredPort;
import io.skep.wire.ProxyRoute;
import io.skep.wire.RouteProbe;

/**
 * A route or a declared port, with the page to request there.
 *
 * @param place distinguishes it from all other routes and ports
 * @param subject the fields of a report that say what was probed
 * @param inMesh whether it is a route through the routing mesh
 */
record ProbeTarget(String place, BackendFailure subject, RouteProbe probe, boolean inMesh) {
    static ProbeTarget of(ProxyRoute route) {
        return new ProbeTarget(
                "route " + RouteMap.key(route) + " " + route.getUrl() + ":" + route.getPort(),
                BackendFailure.newBuilder()
                        .setSource(Source.ROUTE)
                        .setServiceId(route.getServiceId())
                        .setRoute(route.getHost() + route.getPath())
                        .setPort(route.getExtraPort() ? route.getPort() : 0)
                        .build(),
                route.getProbe(),
                !route.getDirect());
    }

    static ProbeTarget of(DeclaredPort port) {
        return new ProbeTarget(
                "port " + port.getNodeId() + " " + port.getAddress() + ":" + port.getPort() + port.getHost(),
                BackendFailure.newBuilder()
                        .setSource(Source.PORT)
                        .setServiceId(port.getServiceId())
                        .setRoute(
                                port.getHost().isEmpty()
                                        ? ""
                                        : port.getHost() + port.getProbe().getPath())
                        .setPort(port.getTargetPort())
                        .build(),
                port.getProbe(),
                false);
    }

    /** Returns its key in the {@link ProbeHistory}. An owner who names the path thus starts a new history. */
    String key() {
        return place + " " + subject.getServiceId() + (probe.getChosen() ? " chosen " : " default ") + probe.getPath();
    }

    boolean onlyConnects() {
        return probe.getPath().isEmpty();
    }

    /** Returns whether it requests a page for people, and not a path that the owner has named for monitoring. */
    boolean isStartPage() {
        return !onlyConnects() && (!probe.getChosen() || probe.getPath().equals("/"));
    }

    /** Returns whether a working application may always have given a result. */
    boolean mayBeNormal(ProbeResult result) {
        if (result.isUnconnected()) {
            // A firewall may admit clients to a port, and not the other nodes.
            return subject.getSource() == Source.PORT;
        }
        if (result.failure() == Kind.ERROR_STATUS && ProxySyntax.isWildcard(subject.getRoute())) {
            // The application does not know the name that a probe makes up.
            return true;
        }
        if (result.failure() == Kind.REDIRECT_LOOP) {
            // Behind a login, the application may expect a user.
            return !probe.getChosen();
        }
        // A long poll, or an API without a start page.
        return !probe.getChosen()
                && (result.failure() == Kind.NO_RESPONSE
                        || result.failure() == Kind.INVALID_RESPONSE
                        || result.status() == 500);
    }
}
