// A user's procedure, for `drill --script`: it changes nothing, and succeeds.
setTimeout(() => {}, 500);
