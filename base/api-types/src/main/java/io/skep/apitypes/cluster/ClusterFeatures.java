package io.skep.apitypes.cluster;

/**
 * What a client may ask of the cluster.
 *
 * @param level the lowest feature level of the managers
 */
public record ClusterFeatures(int level) {
    /** Returns whether the managers take plain deployments above 4 MiB, and from an operator of only some services. */
    public boolean allDeployments() {
        return level >= 7;
    }

    /** Returns whether the managers store the Compose files of stacks. */
    public boolean storesFiles() {
        return level >= 7;
    }

    /** Returns whether the leader stops, starts and removes several services as one request. */
    public boolean changesServicesTogether() {
        return level >= 8;
    }

    /** Returns whether the managers can keep a removed volume as old data. */
    public boolean setsVolumesAside() {
        return level >= 8;
    }
}
