package io.skep.apitypes.stack;

/**
 * A way into a service that is added, is removed, or admits other clients.
 *
 * @param service the service's name
 * @param address a URL, a port or a network
 * @param before who got through, in words; empty if it is new
 * @param after who gets through, in words; empty if it is removed
 */
public record ExposureChange(String service, String address, String before, String after) {}
