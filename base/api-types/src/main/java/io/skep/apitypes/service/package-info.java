/** Stopping and starting services, and their one-off tasks. */
@NullMarked
package io.skep.apitypes.service;

import org.jspecify.annotations.NullMarked;
