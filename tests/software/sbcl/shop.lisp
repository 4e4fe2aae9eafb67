;;; Serves tcp_store.py, with a thread for each connection and a file for each order.
(require :sb-bsd-sockets)
(require :sb-posix)
(use-package :sb-bsd-sockets)

(defvar *directory* (sb-posix:open (user-homedir-pathname) sb-posix:o-rdonly))

(defun path (order)
  (make-pathname :name order :type "order" :defaults (user-homedir-pathname)))

(defun book (order)
  (with-open-file (file (path order) :direction :output :if-exists :overwrite :if-does-not-exist :create)
    (write-line order file)
    (finish-output file)
    (sb-posix:fsync file)
    (sb-posix:fsync *directory*)))

(defun serve (socket)
  (handler-case
      (with-open-stream (stream (socket-make-stream socket :input t :output t))
        (let ((line (read-line stream)))
          (if (string= line "list")
              (dolist (path (directory (path :wild)))
                (with-open-file (file path) (write-line (read-line file) stream)))
              (book line)))
        (write-line "ok" stream))
    (stream-error (error) (warn "~a" error))))

(let ((listener (make-instance 'inet-socket :type :stream :protocol :tcp)))
  (setf (sockopt-reuse-address listener) t)
  (socket-bind listener (make-inet-address (sb-posix:getenv "LISTEN")) 7000)
  (socket-listen listener 16)
  (loop for socket = (socket-accept listener)
        when socket do (sb-thread:make-thread #'serve :arguments (list socket))))
