package io.skep.apitypes.cluster;

/**
 * What a client may ask of the cluster.
 *
 * @param level the lowest feature level of the managers
 */
public record ClusterFeatures(int level) {}
