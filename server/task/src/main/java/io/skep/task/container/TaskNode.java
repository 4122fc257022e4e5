package io.skep.task.container;

/**
 * The node properties that task templates can refer to.
 *
 * @param hostname of the node
 * @param architecture as {@code uname} reports it
 * @param os such as linux
 */
public record TaskNode(String hostname, String architecture, String os) {}
