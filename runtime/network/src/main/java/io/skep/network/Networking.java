package io.skep.network;

import io.skep.common.EngineException;
import io.skep.common.container.OciMount;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.EndpointSettings;
import io.skep.engine.record.PortBindings;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;

/** Attaches containers to networks and detaches them. */
public interface Networking {
    /**
     * The result of attaching a container to its networks.
     *
     * @param namespace path of the network namespace to join; empty for a new one with only a loopback interface
     * @param endpoints endpoint settings with the assigned values, by network name
     * @param ports host port bindings, by container port
     * @param files bind mounts such as /etc/hosts
     * @param environment environment variables for legacy links
     */
    record AttachResult(
            String namespace,
            Map<String, EndpointSettings> endpoints,
            Map<String, PortBindings> ports,
            List<OciMount> files,
            List<String> environment) {
        public AttachResult {
            endpoints = Map.copyOf(endpoints);
            ports = Map.copyOf(ports);
            files = List.copyOf(files);
            environment = List.copyOf(environment);
        }

        /** An attachment without ports and links. */
        public AttachResult(String namespace, Map<String, EndpointSettings> endpoints, List<OciMount> files) {
            this(namespace, endpoints, Map.of(), files, List.of());
        }
    }

    /** Validates the network settings of a container that is being created. */
    void validate(ContainerRecord container);

    /** Returns the endpoints that a newly created container will have, by network name. */
    default Map<String, EndpointSettings> plannedEndpoints(ContainerRecord container) {
        return container.getEndpointsMap();
    }

    /** Creates the container's sandbox and endpoints, before it starts. */
    AttachResult attach(ContainerRecord container);

    /** Removes the container's sandbox, if it has one. */
    void detach(ContainerRecord container);

    /**
     * Restores the sandboxes of containers that should be running, and removes all others. Called at engine start,
     * before any container operation.
     */
    default void recover(Set<String> supposedToRun) throws IOException {
        // An implementation without kernel state has nothing to restore.
    }

    /**
     * Connects a container to another network, immediately if it is running.
     *
     * @return the network's name and the container's endpoint
     */
    default Map.Entry<String, EndpointSettings> connect(
            ContainerRecord container, String network, EndpointSettings requested) {
        throw EngineException.notFound("network " + network + " not found");
    }

    /** Disconnects a container from a network and returns the network's name. */
    default String disconnect(ContainerRecord container, String network) {
        throw EngineException.notFound("network " + network + " not found");
    }

    /** Returns an endpoint's settings without the values that were assigned to it. */
    default EndpointSettings requestedSettings(EndpointSettings endpoint) {
        return endpoint;
    }

    /** Returns a container's current host port bindings. */
    default Map<String, PortBindings> ports(String containerId) {
        return Map.of();
    }

    /**
     * Reads the sockets of a running task, and repairs the inside of its network namespace. A task that has joined
     * another one's namespace gets only the sockets. The calls for one container must not overlap.
     *
     * @param ownSetup whether a process in the namespace may configure its interfaces, which are then left alone
     */
    default SandboxObservation observe(ContainerRecord container, boolean withUdp, BooleanSupplier ownSetup)
            throws IOException {
        return SandboxObservation.UNKNOWN;
    }

    /** Applies a container's new name. */
    default void renamed(ContainerRecord container) {
        // An implementation without DNS has nothing to update.
    }

    /** Applies the removal of a legacy link. */
    default void unlinked(ContainerRecord container) {
        // An implementation without links has nothing to update.
    }
}
