#pragma once
// system_calls.cc defines four functions of the C library, which replace the originals in a program
// that links it. While a SeededScheduler runs, they keep the host out of the simulation, even in
// code that has no injected Clock or Random:
//
//   clock_gettime   Returns the clock of the running task's process.
//   nanosleep       Blocks the task in virtual time.
//   getrandom       Returns bytes that are derived from the seed.
//   pthread_create  Fails the run.
//
// At other times, the first three call the kernel. The program can never start a thread.

namespace kvorum::sim {

// Aborts unless the C++ library reads the simulated clock. REQUIRES: a scheduler is running.
void CheckSystemCallsAreSimulated();

}  // namespace kvorum::sim
