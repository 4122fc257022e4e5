package io.skep.apitypes.dashboard;

/**
 * The browser behind a request.
 *
 * @param client its IP address, as the proxy reports it
 */
public record LoginClient(String client) {}
